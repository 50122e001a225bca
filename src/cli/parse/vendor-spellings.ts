/** Translates the `show` commands of FRR, Cisco, Arista and Juniper that have an equivalent in netq. */

import { isViewWord } from '../../protocol/grammar/view-words.ts'

/** Each pattern matches the words that follow `show`. */
const TRANSLATIONS: readonly (readonly [RegExp, string])[] = [
  [/^(?:ip |ipv6 )?bgp(?: (?:ipv4|ipv6|l2vpn)(?: unicast| evpn)?(?= sum| nei))?/, 'bgp'],
  [/^ip ospf/, 'ospf'],
  [/^(?:mac[ -]address(?:-table)?|mac|ethernet-switching table|bridge (?:fdb|macs))(?: address)?/, 'macs'],
  [/^(?:ip )?arp/, 'ip neighbors'],
  [/^(ip|ipv6) int(?:erfaces?)?/, '$1 addresses'],
  [/^(ip|ipv6) routes? summary/, '$1 routes count'],
  [/^int(?:erfaces?)? (?:counters|statistics)/, 'interface-stats'],
  [/^int(?:erfaces?)? transceivers?/, 'interfaces physical module'],
  // Also a prefix of `intent`.
  [/^inte?/, 'interfaces'],
  [/^ntp associations/, 'ntp'],
]

/** Lists other readings of a command that does not parse, with the fewest omitted words first. */
export function listVendorReadings(words: readonly string[]): string[][] {
  const start = words.slice(0, 2).findLastIndex((word) => /^sh(ow?)?$/.test(word)) + 1
  if (start === 0) return []
  let reading = [...words.slice(0, start), ...translate(words.slice(start))]
  const readings = reading.join() === words.join() ? [] : [reading]
  for (let index = reading.length - 1; index > start; index--) {
    if (!isViewWord(reading[index]!)) continue
    reading = reading.toSpliced(index, 1)
    readings.push(reading)
  }
  return readings
}

function translate(words: readonly string[]): readonly string[] {
  const text = words.join(' ')
  for (const [pattern, replacement] of TRANSLATIONS) {
    const [matched, family = ''] = pattern.exec(text) ?? []
    const count = matched?.split(' ').length ?? 0
    if (matched === words.slice(0, count).join(' '))
      return [...replacement.replace('$1', family).split(' '), ...words.slice(count)]
  }
  return words
}
