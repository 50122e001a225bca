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
