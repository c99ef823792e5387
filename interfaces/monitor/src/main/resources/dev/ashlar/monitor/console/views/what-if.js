import { get } from '../api.js';
import { html } from '../dom.js';
import { plural } from '../format.js';
import { diskTile, hostMap } from '../hosts.js';
import { badge, card, empty, link, name, notice, route, table } from '../widgets.js';

export const title = 'What if';
export const keepsFocus = true;
export const intervalMs = 60_000; // an analysis may scan much metadata
export const load = parameters => parameters.size > 0 ? get('risk', parameters) : get('absorptions');

const VOLUME_PATH = /^\/\.volumes\/([^./][^/]*)$/;
const WITHOUT_PATH = /^\((removed|unfinished) volume .+\)$/;
const IN_SNAPSHOT = /^(\/\.volumes\/\.snapshots\/[^/]+|\/\.snapshots\/[^/]+\/\.volumes)\/[^./][^/]*$/;

function kind({ path }) {
  if (VOLUME_PATH.test(path) || WITHOUT_PATH.test(path)) return path.includes('@') ? 'snapshot' : 'volume';
  return IN_SNAPSHOT.test(path) ? 'snapshot' : 'file';
}

export function render({ status: { cluster }, data, error, parameters }) {
  if (!cluster) return card('What if', '', empty('No leader', 'The analysis needs a majority of the masters.'));
  return [
    card('What if I lose…', parameters.size > 0 && link('what-if', {}, 'Clear the selection'),
      html('p.muted', 'Select hosts or single disks. They are assumed to fail at once, on top of current failures. ',
        'Nothing in the cluster is changed.'),
      domains(cluster, parameters),
      hostMap(cluster, disk => diskToggle(disk, parameters), host => toggle(host.servers, 'this host', parameters))),
    html('div.pinned', { 'aria-live': 'polite' },
      error ? notice('ERROR', 'The analysis failed', html('p', error.message))
        : parameters.size > 0 && (data?.files ? outcome(data) : notice('unknown', 'Checking…'))),
    data?.files?.length > 0 && affectedFiles(data.files),
    data?.losses?.length > 0 && singleLosses(data.losses),
  ];
}

/** The route with these values removed if all are selected, and otherwise added. */
function toggled(parameters, key, values) {
  const others = [...parameters].filter(([kind, value]) => kind !== key || !values.includes(value));
  const selected = values.every(value => parameters.has(key, value));
  return { selected, href: route('what-if', selected ? others : [...others, ...values.map(value => [key, value])]) };
}

function toggle(servers, label, parameters) {
  const { selected, href } = toggled(parameters, 'server', servers.map(server => server.name));
  return html(`a.button.${selected ? 'selected' : ''}`, { href }, selected ? 'Keep ' : 'Assume the loss of ', label);
}

function diskToggle(disk, parameters) {
  if (parameters.has('server', disk.server)) return diskTile(disk, {}, 'lost');
  const { selected, href } = toggled(parameters, 'disk', [disk.id]);
  return diskTile(disk, { href: disk.id && href }, selected ? 'lost' : undefined);
}

/** Buttons for the failure domains that span several hosts. */
function domains(cluster, parameters) {
  const wide = [...Map.groupBy(cluster.servers, server => server.domain)]
    .filter(([, servers]) => servers.some(server => server.host !== servers[0].host));
  return wide.length > 0 && html('p.legend', wide.map(([domain, servers]) => toggle(servers, name(domain), parameters)));
}

function outcome(risk) {
  const { complete, absorption, lostMasters, quorum } = risk;
  return notice(...verdict(risk),
    absorption && html('p', `With ${plural(risk.disks, 'disk')} lost, `,
      absorption.writable ? 'enough would remain for writes. ' : 'too few with free space would remain for writes. ',
      risk.files.length === 0 && absorbs(absorption)),
    lostMasters.length > 0 && html('p', name(lostMasters.toSorted().join(', ')), ' would be lost as well; ',
      quorum ? 'the masters would keep their majority.' : 'the masters would have no majority.'),
    !complete && html('p', 'The analysis stopped early. For the full list, run ', html('code', 'ashlar risk'), '.'));
}

function absorbs({ outcome, keepsHostTolerance }) {
  if (outcome === 'DATA_UNREADABLE') return 'The cluster could not absorb the loss: data would be unreadable.';
  if (outcome === 'TOO_FEW_DISKS') return 'The cluster could not absorb the loss: too few disks would be left for the rebuild.';
  if (outcome !== 'ABSORBED') return 'The cluster could not absorb the loss: part of the rebuild would wait for space.';
  return keepsHostTolerance ? 'The cluster would absorb the loss: every block would be rebuilt.'
    : 'The cluster would absorb the loss, but some data might then not survive the loss of a further host.';
}

function singleLosses(losses) {
  return card('Losses that the cluster can absorb', '', table('Losses that the cluster can absorb', losses, [
    ['Loss', ({ server, disk }) => disk ? ['Disk ', name(disk), ' of ', name(server)] : ['Host ', name(server)]],
    ['Absorbed', ({ outcome }) => outcome === 'ABSORBED' ? badge('OK', 'yes') : badge('WARN', 'no')],
    ['Explanation', absorbs, 'wrap'],
  ]));
}

function affectedFiles(files) {
  return card('Affected files and volumes', '', table('Affected files and volumes', files, [
    ['Name', fileLink, 'wrap'],
    ['Kind', kind],
    ['State', file => badge('ERROR', file.alreadyUnreadable ? 'already unreadable' : 'would be unreadable')],
  ]));
}

function verdict({ files, complete, absorption, quorum }) {
  if (files.length > 0) {
    const count = wanted => plural(files.filter(file => kind(file) === wanted).length, wanted);
    const affected = files.some(file => kind(file) === 'snapshot')
      ? `${count('file')}, ${count('volume')} and ${count('snapshot')}`
      : `${count('file')} and ${count('volume')}`;
    return ['ERROR', `${complete ? '' : 'At least '}${affected} would be unreadable`];
  }
  if (!quorum) return ['ERROR', 'The cluster would stop: too few masters'];
  if (!complete) return ['WARN', 'No affected file found so far'];
  if (absorption?.writable === false) return ['WARN', 'All data would stay readable, but writes would stop'];
  return absorption && absorption.outcome !== 'ABSORBED'
    ? ['WARN', 'All data would stay readable, but the rebuild would need new hardware']
    : ['OK', 'All data would stay readable'];
}

function fileLink({ path }) {
  const label = name(path.replace(VOLUME_PATH, '$1'));
  return path.startsWith('/') ? link('files', { path }, label) : label;
}
