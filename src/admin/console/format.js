// Numbers and times as text. Each gives a dash for a figure that is unknown.

const kDash = '–';
const known = format => value => Number.isFinite(value) ? format(value) : kDash;
const digits = (value, most) => value.toLocaleString('en-US', { maximumSignificantDigits: most });

function scaled(value, base, units) {
  let unit = 0;
  for (; value >= 999.5 && unit + 1 < units.length; ++unit) value /= base;
  return digits(value, 3) + units[unit];
}

const whole = known(value => Math.round(value).toLocaleString('en-US'));
const rate = known(value => value >= 10 ? whole(value) : digits(value, value < 1 ? 1 : 2));
const compact = known(value => scaled(value, 1000, ['', 'k', 'M', 'G']));
const bytes = known(value => scaled(value, 1024, [' B', ' KiB', ' MiB', ' GiB', ' TiB']));
const micros = known(value => scaled(value, 1000, [' µs', ' ms', ' s']));
const percent = known(share => rate(share < 0.0005 ? 0 : Math.round(1000 * share) / 10) + '%');
const counted = (count, noun) => `${whole(count)} ${noun}${count === 1 ? '' : 's'}`;

const duration = known(seconds => {
  if (seconds < 90) return `${Math.max(0, Math.round(seconds))} s`;
  if (seconds < 5400) return `${Math.round(seconds / 60)} min`;
  if (seconds < 172800) return `${Math.round(seconds / 3600)} h`;
  return `${Math.round(seconds / 86400)} days`;
});

const clock = (ms, timeStyle = 'medium') => new Date(ms).toLocaleTimeString('en-GB', { timeStyle });
const date_and_clock = ms =>
  `${new Date(ms).toLocaleDateString('en-GB', { day: 'numeric', month: 'short' })} ${clock(ms)}`;
const capital = text => text.charAt(0).toUpperCase() + text.slice(1);

// A user's text, which the server has freed of control bytes, written so that it looks like no
// other: with codes for what shows nothing, for blanks that cannot be counted, and for letters that
// are usually composed in another way.
function visible(text) {
  const code = letter => letter === ' ' ? '\\x20' : `\\u{${letter.codePointAt(0).toString(16)}}`;
  const unseen = /^ +| +$| {2,}|(?! )[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}\u2800]/gu;
  const shown = (text === text.normalize() ? text : text.replace(/[^ -~]/gu, code))
    .replace(unseen, letters => [...letters].map(code).join(''));
  return /^[^ "]+$/.test(shown) ? shown : `"${shown.replaceAll('"', '\\"')}"`;
}

const command_name = name => name.replace('|', ' ');
