import { domainToASCII } from 'node:url'

const isQualified = (name: string): boolean =>
  /^([a-z\d]([a-z\d-]*[a-z\d])?\.)+[a-z][a-z\d-]*$/.test(name) &&
  !/^localhost\.|\.(localdomain|local)$/.test(name)

/**
 * Returns the name for EHLO. Relays refuse a short name and a loopback address, so a host without a domain
 * takes that of the sender.
 * @param hostsFile the text of /etc/hosts
 */
export function chooseGreetingName(hostname: string, sender: string, hostsFile: string): string {
  const host = hostname.toLowerCase()
  const [short = ''] = host.split('.')
  const aliases = hostsFile
    .toLowerCase()
    .split('\n')
    .map((line) => line.replace(/#.*/, '').split(/\s+/))
    .filter((names) => names.includes(host))
    .flatMap((names) => names.filter((name) => name.startsWith(`${short}.`)))
  const label = (short !== 'localhost' && short.match(/[a-z\d]+/g)?.join('-')) || 'netq'
  const domain = domainToASCII(sender.split('@').at(-1)!)
  return [host, ...aliases].find(isQualified) ?? (domain ? `${label}.${domain}` : label)
}
