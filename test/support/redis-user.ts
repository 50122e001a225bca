import type { MachineCluster } from './machine-cluster.ts'
import { until } from './until.ts'

/**
 * A shell script for root on an installed server. It prints the user of each running Redis and Sentinel, and
 * one more line for each thing that netqd can do and should not, or cannot do and should.
 */
export const REDIS_USER_CHECK = `
  can() { runuser -u netqd -- "$@" 2>/dev/null; }
  for pid in $(pgrep '^redis-'); do
    ps -o user:20= -p $pid
    can kill -0 $pid && echo "signals $pid"
    can cat /proc/$pid/maps >/dev/null && echo "inspects $pid"
  done
  for path in $(find /etc/cts/run/redis/); do can test -r $path && echo "reads $path"; done
  for path in $(find /var/lib/cts/redis/) /run/cts/redis /etc/cts/run/redis; do
    can test -w $path && echo "writes $path"
  done
  can find /var/lib/cts/redis/ ! -readable || echo 'cannot list the data'
  can test -w /run/cts/redis/redis.sock || echo 'cannot connect'`

/** Waits until the rolling restart has moved Redis and Sentinel of an upgraded server to their own user. */
export async function waitForRedisUser(cluster: MachineCluster, name: string): Promise<void> {
  const machine = cluster.set.getMachine(name)
  // A replica can become the master before its restart, and then keeps running until it steps down.
  if ((await machine.system('pgrep', '--euid', 'netqd', '^redis-server')).status === 0)
    if ((await cluster.findMaster()) === name) await cluster.run(name, 'netq config ts step-down')
  await until(`Redis and Sentinel of ${name} run as their own user`, async () => {
    const { out, err } = await machine.system('sh', '-c', REDIS_USER_CHECK)
    if (out + err !== 'netq-redis\nnetq-redis\n') throw new Error(out + err)
    return true
  })
  await cluster.waitUntilHealthy()
}
