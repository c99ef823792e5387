import { get } from '../api.js';
import { html } from '../dom.js';
import { duration, plural } from '../format.js';
import { card, empty, link, name, notice, pager, table } from '../widgets.js';

export const title = 'Replication';
export const load = parameters => get('replication', parameters);

export function render({ data, error, parameters }) {
  if (error) return notice('ERROR', 'Cannot list the copies', html('p', error.message));
  if (!data) return empty('Loading…');
  if (data.total === 0) {
    return card('Replication', '',
      empty('No copies', 'Make one with ', html('code', 'ashlar replicate DIR --to HOST:PORT --every 5m'), '.'));
  }
  return card('Replication', `${plural(data.total, 'job')}, oldest copy first`,
    table('Replication', data.items, [
      ['Source', job => job.incoming ? name(job.peer) : here(job), 'wrap'],
      ['Copy', job => job.incoming ? here(job) : name(job.peer), 'wrap'],
      ['Job', job => name(job.job)],
      ['Role here', job => job.role + (job.receiving ? ', receiving' : '')],
      ['Age of the copy', job => duration(job.ageMs), 'number'],
      ['History', job => plural(job.keep, 'round') + (job.retain && ` and ${job.retain}`)],
      ['Lock', job => job.lockMs ? duration(job.lockMs) : html('span.muted', 'none')],
    ]),
    pager('replication', parameters, 'offset', data.next));
}

const here = ({ path, volume }) => volume ? ['volume ', name(volume)] : link('files', { path }, name(path));
