import { html } from '../dom.js';
import { bytes, date, day, duration, number, plural, rate, sorted } from '../format.js';
import { fillOf, stateOf } from '../hosts.js';
import { badge, card, empty, fillBar, link, name, pager, table } from '../widgets.js';

export const title = 'Servers';

const SERVERS_PER_PAGE = 50;
const DISK_COLUMNS = [
  ['Server', disk => name(disk.server)],
  ['Path', disk => name(disk.path), 'wrap'],
];

export function render({ status, parameters }) {
  if (!status.cluster) {
    return [mastersCard(status), card('Chunk servers', '', empty('No leader', 'Only the leader knows their state.'))];
  }
  const only = parameters.get('server');
  const all = sorted(status.cluster.servers, 'name').filter(server => !only || server.name === only);
  const start = Number(parameters.get('start')) || 0;
  const end = start + SERVERS_PER_PAGE;
  const servers = all.slice(start, end);
  const disks = servers.flatMap(server => sorted(server.disks, 'path'));
  const known = disks.filter(disk => disk.details);
  const drives = known.flatMap(({ server, path, details }) => details.drives.map(drive => ({ server, path, ...drive })));
  return [
    !only && mastersCard(status),
    card('Chunk servers', only && link('servers', {}, 'Show all'),
      servers.length > 0 ? serverTable(servers, status.cluster) : empty('No chunk servers'),
      pager('servers', parameters, 'start', end < all.length ? end : null)),
    servers.length > 0 && card('Disks', '', diskTable(disks)),
    known.length > 0 && card('Disk errors', 'Counted since the disk was added or cleared', errorTable(known)),
    drives.length > 0 && card('Drives', '', driveTable(drives)),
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
  const silence = server => ['suspect', 'down'].includes(server.state) && ` silent for ${duration(server.silentMs)}`;
  return table('Chunk servers', servers, [
    ['Name', server => link('servers', { server: server.name }, name(server.name))],
    ['State', server => [badge(stateOf(server)), silence(server)]],
    ['Release', server => release(cluster, false, server)],
    ['Address', server => server.address],
    ['Failure domain', server => name(server.domain)],
    ['Read', server => rate(server.readRate), 'number'],
    ['Write', server => rate(server.writeRate), 'number'],
  ]);
}

function diskTable(disks) {
  return table('Disks', disks, [
    ['Server', disk => name(disk.server)],
    ['Path', disk => [name(disk.path), disk.note && html('p.muted', disk.note)], 'wrap'],
    ['Class', disk => disk.ssd ? 'SSD' : 'Disk'],
    ['Id', disk => disk.id && html('code', { title: disk.id }, disk.id.slice(0, 8))],
    ['State', disk => badge(stateOf(disk))],
    ['Fill', disk => fillBar(fillOf(disk))],
    ['Used', disk => bytes(disk.usedBytes), 'number'],
    ['Free', disk => bytes(disk.freeBytes), 'number'],
    ['Blocks', disk => number(disk.blocks), 'number'],
    ['Last scrub', disk => [
      disk.scrubbedMs > 0 ? date(disk.scrubbedMs) : '–',
      Number.isInteger(disk.scrubPercent) && html('p.muted', `Current pass: ${disk.scrubPercent}%`),
    ]],
  ]);
}

function errorTable(disks) {
  const latency = micros => micros > 0 ? `${number(Number((micros / 1000).toPrecision(3)))} ms` : '–';
  const count = (total, last) => ({ details }) => [
    number(details[total]),
    details[last] > 0 && html('p.muted', { title: `Last at ${date(details[last])}` }, day(details[last])),
  ];
  return table('Disk errors', disks, [
    ...DISK_COLUMNS,
    ['Condition', ({ details }) => badge(details.condition === 'ok' ? 'OK' : details.condition)],
    ['Medium', ({ details }) => ({ hdd: 'Hard disk', fast: 'Fast' })[details.medium] ?? '–'],
    ['Read', ({ details }) => latency(details.readMicros), 'number'],
    ['Write', ({ details }) => latency(details.writeMicros), 'number'],
    ['Read errors', count('readErrors', 'lastReadErrorMs'), 'number'],
    ['Write errors', count('writeErrors', 'lastWriteErrorMs'), 'number'],
    ['Checksum errors', count('checksumErrors', 'lastChecksumErrorMs'), 'number'],
    ['Repairs', count('repairs', 'lastRepairMs'), 'number'],
  ]);
}

function driveTable(drives) {
  return table('Drives', drives, [
    ...DISK_COLUMNS,
    ['Device', drive => name(drive.device)],
    ['Model', drive => name(drive.model || '–')],
    ['Serial number', drive => name(drive.serial || '–')],
    ['Temperature', ({ smart }) => smart?.celsius ? `${smart.celsius} °C` : '–', 'number'],
    ['SMART', smartCell, 'wrap'],
  ]);
}

/** A drive passes its own verdict with many bad sectors, so the figures are shown too. */
function smartCell({ smart, smartProblem }) {
  const counts = [
    [smart?.pendingSectors, 'pending sector'],
    [smart?.uncorrectableSectors, 'uncorrectable sector'],
    [smart?.reallocatedSectors, 'reallocated sector'],
    [smart?.mediaErrors, 'media error'],
    [smart?.failedSelfTests, 'failed self-test'],
  ];
  const faults = counts.filter(([count]) => count > 0).map(([count, noun]) => plural(count, noun));
  if (smart?.tooHot) faults.push('too hot');
  const notes = [...faults, smart?.wornPercent > 0 && `${smart.wornPercent}% worn`, smartProblem].filter(Boolean);
  function verdict() {
    if (smart?.failing) return badge('failed', 'failing');
    if (smartProblem) return badge('unreadable');
    return smart ? badge(faults.length > 0 ? 'warning' : 'OK', 'passed') : badge('unknown', 'not read');
  }
  return [verdict(), notes.length > 0 && html('p.muted', notes.join(', '))];
}
