import { get } from '../api.js';
import { html } from '../dom.js';
import { date } from '../format.js';
import { badge, card, empty, name, notice, pager, table } from '../widgets.js';

export const title = 'Events';
export const load = parameters => get('events', parameters);

export function render({ data, error, parameters }) {
  if (error) return notice('ERROR', 'Cannot list the events', html('p', error.message));
  if (!data) return empty('Loading…');
  return card('Events', 'Changes of health, rebuilds, and who did what',
    table('Events', data.items, [
      ['Time', event => date(event.time)],
      ['Kind', event => badge(event.code ? event.severity : 'unknown', event.kind)],
      ['Event', event => [name(event.text), event.remedy && html('p.muted', event.remedy)], 'wrap'],
    ]),
    pager('events', parameters, 'before', data.next));
}
