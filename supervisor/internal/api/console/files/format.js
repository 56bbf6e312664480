// SPDX-License-Identifier: Apache-2.0

// Writes numbers and times as people read them.

export function bytes(n) {
  const units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB']
  let i = 0
  while (n >= 1000 && i < units.length - 1) {
    n /= 1024
    i++
  }
  return `${i > 0 && n < 10 ? n.toFixed(1) : Math.round(n)} ${units[i]}`
}

export function seconds(s) {
  if (s < 0.0995) return `${Math.round(s * 1000)} ms`
  if (s < 100) return `${s.toFixed(s < 10 ? 2 : 1)} s`
  return span(s)
}

// span writes a long time with one unit, such as "3 days".
export function span(s) {
  for (const [unit, length] of [
    ['day', 86400],
    ['hour', 3600],
    ['minute', 60],
  ]) {
    const n = Math.floor(s / length)
    if (n > 0) return `${n} ${unit}${n > 1 ? 's' : ''}`
  }
  return 'less than a minute'
}

export const ago = (time) => span((Date.now() - new Date(time)) / 1000)

const day = new Intl.DateTimeFormat('en-GB', { dateStyle: 'long', timeZone: 'UTC' })

// clock writes a time as the sentences of the supervisor do: "1 March 2026, 11:50:00 UTC".
export function clock(time) {
  if (!time) return ''
  const t = new Date(time)
  return `${day.format(t)}, ${t.toISOString().slice(11, 19)}\u00a0UTC`
}

// precise writes the time of day in UTC, with tenths of a second. If it is another day than that of the
// change, the date comes first.
export function precise(time, change) {
  const t = new Date(time)
  const date = day.format(t) === day.format(new Date(change)) ? '' : `${day.format(t)}, `
  return date + t.toISOString().slice(11, 21)
}

// version writes PostgreSQL's number 170002 as "17.2".
export const version = (n) => (n ? `${Math.floor(n / 10000)}.${n % 10000}` : '')

// sentence makes a sentence of a message of the supervisor. The name of a member stays as it is.
export function sentence(text, members = []) {
  const name = members.some((m) => text.startsWith(m.name))
  const end = /[.?!]$/.test(text) ? '' : '.'
  return (name ? text.charAt(0) : text.charAt(0).toUpperCase()) + text.slice(1) + end
}

export function list(names, conjunction) {
  return names.length < 2
    ? names.join('')
    : `${names.slice(0, -1).join(', ')} ${conjunction} ${names.at(-1)}`
}
