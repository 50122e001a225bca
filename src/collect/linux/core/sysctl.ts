/** Parses the output of a sysctl source into values by path, such as `net/ipv4/conf/swp1/forwarding`. */
export function parseSysctls(output: string | undefined): Map<string, number> {
  const lines = (output ?? '').matchAll(/^(\S+) = (-?\d+)$/gm)
  return new Map([...lines].map(([, path, value]) => [path!, Number(value)]))
}
