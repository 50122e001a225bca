/** CPU time, unlike wall time, does not depend on the load of the machine. */
export function readThreadCpuMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1000
}
