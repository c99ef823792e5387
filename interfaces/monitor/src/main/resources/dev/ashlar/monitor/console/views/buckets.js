import { get } from '../api.js';
import { html } from '../dom.js';
import { bytes, duration, number } from '../format.js';
import { card, empty, link, name, notice, pager, route, table } from '../widgets.js';

export const title = 'Buckets';
export const load = parameters => get('buckets', parameters);

export function render({ data, error, parameters }) {
  if (error) return notice('ERROR', 'Cannot list the buckets', html('p', error.message));
  if (!data) return empty('Loading…');
  const otherRoot = html('form', { 'data-route': route('buckets', {}) },
    html('input', { name: 'root', placeholder: 'Root of another gateway', 'aria-label': 'Root of another gateway' }),
    html('button', 'Show'));
  return card(['Buckets in ', name(data.root)], otherRoot,
    data.buckets.length === 0
      ? empty('No buckets', 'Start a gateway with ', html('code', 'ashlar s3'), '.')
      : table('Buckets', data.buckets, [
        ['Bucket', bucket => link('files', { path: `${data.root}/${bucket.name}` }, name(bucket.name)), 'wrap'],
        ['Size', ({ used }) => used ? bytes(used.bytes) : none('unknown'), 'number'],
        ['Files', ({ used }) => used ? number(used.files) : none('unknown'), 'number'],
        ['Quota', quota],
        ['Policy', bucket => bucket.policy],
        ['Versioning', bucket => bucket.versioning === 'off' ? none('off') : bucket.versioning],
        ['Object lock', ({ lock }) => !lock ? none('off') : lock.termMs ? `${lock.mode}, ${duration(lock.termMs)}` : 'enabled'],
        ['Lifecycle', bucket => bucket.lifecycle ? 'has rules' : none('none')],
        ['Access', bucket => bucket.publicRead ? 'public read' : none('private')],
      ]),
    pager('buckets', parameters, 'after', data.next));
}

const none = text => html('span.muted', text);
const quota = ({ maxBytes, maxFiles }) =>
  [maxBytes && bytes(maxBytes), maxFiles && `${number(maxFiles)} files`].filter(Boolean).join(', ') || none('none');
