import type { ChangeFamily } from './candidate.ts'

const LIST_SCRIPT = `cd /proc/sys/net
grep -sx '[0-9]*' ipv[46]/conf/*/* ipv4/ip_forward ipv4/ip_default_ttl ipv4/icmp_echo_* ipv6/icmp/echo_* || :`
/** Most settings affect no probe, and would take nearly every pick. */
const FORWARDING_SETTING =
  /\/(ip_)?forward(ing)?$|rp_filter|disable_ipv6|arp_ignore|ignore_all|ttl$|hop_limit$/

/** Turns a setting on or off, or lowers it to 1. */
export const sysctlChanges: ChangeFamily = {
  name: 'sysctl',
  weight: 7,
  async list({ read }) {
    const settings = [...(await read(LIST_SCRIPT)).matchAll(/^(.*):(\d+)$/gm)]
    return settings
      .filter(([, path]) => !/\/(eth0|default)\//.test(path!))
      .map(([, path, value]) => ({
        summary: `set ${path} to ${value === '1' ? 0 : 1}`,
        apply: `echo ${value === '1' ? 0 : 1} >/proc/sys/net/${path}`,
        undo: `echo ${value} >/proc/sys/net/${path}`,
        weight: FORWARDING_SETTING.test(path!) ? 30 : 1,
      }))
  },
}
