import { html } from '../dom.js';
import { bytes, date, duration, number, rate, sorted } from '../format.js';
import { fillOf, hostState, stateOf } from '../hosts.js';
import { badge, card, empty, fillBar, link, name, pager, table } from '../widgets.js';
import { diskPage, errorCount, smartCell } from './disk.js';

export const title = 'Servers';

const SERVERS_PER_PAGE = 50;

export function render({ status, parameters }) {
  if (!status.cluster) {
    return [mastersCard(status), card('Chunk servers', '', empty('No leader', 'Only the leader knows their state.'))];
  }
  const only = parameters.get('server');
  const all = sorted(status.cluster.servers, 'name').filter(server => !only || server.name === only);
  const chosen = all.flatMap(server => server.disks).find(disk => disk.id && disk.id === parameters.get('disk'));
  if (chosen) return diskPage(chosen);
  const start = Number(parameters.get('start')) || 0;
  const end = start + SERVERS_PER_PAGE;
  const servers = all.slice(start, end);
  const disks = servers.flatMap(server => sorted(server.disks, 'path'));
  return [
    !only && mastersCard(status),
    card('Chunk servers', only && link('servers', {}, 'Show all'),
      servers.length > 0 ? serverTable(servers, status.cluster) : empty('No chunk servers'),
      pager('servers', parameters, 'start', end < all.length ? end : null)),
    servers.length > 0 && card('Disks', 'Select a disk for its errors and drives', diskTable(disks)),
    !only && clientsCard(status.cluster.processes.clients),
  ];
}

const release = (cluster, master, { name }) =>
  cluster?.processes.servers.find(each => each.master === master && each.name === name)?.release ?? '–';

function clientsCard(clients) {
  return card('Gateways and mounts', '', clients.length === 0 ? empty('None is running') : table('Gateways and mounts', clients, [
    ['Kind', client => name(client.kind)],
    ['Host', client => name(client.host)],
    ['Process', client => client.pid, 'number'],
    ['Release', client => name(client.release)],
    ['Serves', client => name(client.detail), 'wrap'],
  ]));
}

export function mastersCard({ masters, term, cluster }) {
  function role(master) {
    if (!master.reachable) return badge('unreachable');
    if (!cluster) return badge('up', 'running');
    return badge(master.leader ? 'leader' : 'follower');
  }
  return card('Masters', `Raft term ${term}`, table('Masters', sorted(masters, 'name'), [
    ['Name', master => name(master.name)],
    ['State', role],
    ['Release', master => release(cluster, true, master)],
    ['Client address', master => master.clientAddress],
    ['Raft address', master => master.raftAddress],
    ['Log index', master => master.applied < 0 ? '–' : number(master.applied), 'number'],
  ]));
}

function serverTable(servers, cluster) {
  const silence = server => ['suspect', 'down'].includes(server.state) && ` silent for at least ${duration(server.silentMs)}`;
  return table('Chunk servers', servers, [
    ['Name', server => link('servers', { server: server.name }, name(server.name))],
    ['State', server => [badge(hostState({ servers: [server], disks: server.disks })), silence(server)]],
    ['Release', server => release(cluster, false, server)],
    ['Address', server => server.address],
    ['Failure domain', server => name(server.domain)],
    ['Read', server => rate(server.readRate), 'number'],
    ['Write', server => rate(server.writeRate), 'number'],
  ]);
}

function diskTable(disks) {
  return table('Disks', disks, [
    ['Disk', disk => [
      link('servers', { server: disk.server, disk: disk.id }, name(disk.server), ' ', name(disk.path)),
      disk.note && html('p.muted', disk.note),
    ], 'wrap'],
    ['State', disk => badge(stateOf(disk))],
    ['SMART', ({ details }) => details?.drives.length > 0 ? details.drives.map(drive => html('div', smartCell(drive))) : '–'],
    ['Errors', ({ details }) => details ? number(errorCount(details)) : '–', 'number'],
    ['Class', disk => disk.ssd ? 'SSD' : 'Disk'],
    ['Id', disk => disk.id && html('code', { title: disk.id }, disk.id.slice(0, 8))],
    ['Fill', disk => fillBar(fillOf(disk))],
    ['Used', disk => bytes(disk.usedBytes), 'number'],
    ['Free', disk => bytes(disk.freeBytes), 'number'],
    ['Last scrub', disk => [
      disk.scrubbedMs > 0 ? date(disk.scrubbedMs) : '–',
      Number.isInteger(disk.scrubPercent) && html('p.muted', `Current pass: ${disk.scrubPercent}%`),
    ]],
  ]);
}
