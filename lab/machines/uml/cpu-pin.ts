import { readFileSync } from 'node:fs'

let nextCore = 0

/**
 * Returns a command prefix that pins a process to the next allowed core.
 *
 * User-mode Linux and its processes wake each other on every system call and never run concurrently. Waking
 * an idle core is slow in a virtual machine: 100,000 switches take 4.2-5.7 s on two cores and 0.7-0.8 s on
 * one.
 */
export function pinToOneCore(): string[] {
  const [, list = '0'] = /^Cpus_allowed_list:\s*(\S+)/m.exec(readFileSync('/proc/self/status', 'utf8')) ?? []
  const cores = list.split(',').flatMap((range) => {
    const [first = 0, last = first] = range.split('-').map(Number)
    return Array.from({ length: last - first + 1 }, (_, i) => first + i)
  })
  return ['taskset', '--cpu-list', String(cores[nextCore++ % cores.length])]
}
