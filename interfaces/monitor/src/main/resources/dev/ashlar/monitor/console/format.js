const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB'];
const collator = new Intl.Collator('en', { numeric: true });

export function bytes(count) {
  let unit = 0;
  while (count >= 1024 && unit < UNITS.length - 1) {
    count /= 1024;
    unit++;
  }
  return `${Number(count.toFixed(unit === 0 || count >= 100 ? 0 : 1))} ${UNITS[unit]}`;
}

export const rate = count => `${bytes(count)}/s`;
export const latency = micros => `${Number((micros / 1000).toFixed(micros < 10_000 ? 2 : 0))} ms`;
export const number = count => count.toLocaleString('en');
export const plural = (count, noun) => `${number(count)} ${noun}${count === 1 ? '' : 's'}`;
export const share = (part, total) => total > 0 ? Math.min(1, part / total) : 0;

/** Rounds down, so that 100% means all. */
export const percent = fraction => fraction > 0 && fraction < 0.01 ? '<1%' : `${Math.floor(fraction * 100)}%`;

export function duration(ms) {
  const seconds = Math.max(1, Math.round(ms / 1000));
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor(minutes / 60);
  if (minutes < 1) return `${seconds} s`;
  if (minutes < 10) return `${minutes} min ${seconds % 60} s`;
  if (hours < 1) return `${minutes} min`;
  return hours < 48 ? `${hours} h ${minutes % 60} min` : `${Math.floor(hours / 24)} days`;
}

export const date = time => new Date(time).toLocaleString(undefined, { dateStyle: 'medium', timeStyle: 'short' });
export const day = time => new Date(time).toLocaleDateString(undefined, { dateStyle: 'medium' });

/** Sorts by a text field, with server-2 before server-10. */
export const sorted = (items, field) => items.toSorted((a, b) => collator.compare(a[field], b[field]));
