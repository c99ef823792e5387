import { get } from '../api.js';
import { html } from '../dom.js';
import { duration, plural } from '../format.js';
import { card, empty, link, name, notice, pager, table } from '../widgets.js';

export const title = 'Jobs';
export const load = parameters => get('jobs', parameters);

export function render({ data, error, parameters }) {
  if (error) return notice('ERROR', 'Cannot list the jobs', html('p', error.message));
  if (!data) return empty('Loading…');
  const all = parameters.has('duties');
  const shown = data.items.filter(job => all || job.failing || !job.runner.startsWith('leader '));
  return card('Jobs', all ? link('jobs', {}, "Hide the leader's duties") : link('jobs', { duties: 1 }, "Show the leader's duties"),
    table('Jobs', shown, [
      ['Job', job => name(job.name)],
      ['Runs in', job => name(job.runner)],
      ['State', job => job.failing ? html('strong', 'failing') : job.running ? 'running' : 'idle'],
      ['Progress', progress],
      ['Last success', job => ago(job.lastSuccessMs), 'number'],
      ['Last error', job => [ago(job.lastErrorMs), job.lastError && `: ${job.lastError}`], 'wrap'],
    ]),
    pager('jobs', parameters, 'offset', data.next));
}

const progress = job =>
  job.progress.map(count => `${count.name.replaceAll('_', ' ')} ${count.value}`).join(', ') || plural(job.rounds, 'round');
const ago = ms => ms ? `${duration(Math.max(0, Date.now() - ms))} ago` : html('span.muted', 'never');
