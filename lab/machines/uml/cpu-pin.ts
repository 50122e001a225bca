import { readFileSync } from 'node:fs'

let nextCore = 0

/**
 * The words before a command that keep it on one core, the next of those that this process may use.
 *
 * User-mode Linux and its programs wake each other at every system call, and never run at once. To wake a
 * core that sleeps is slow where the host is a virtual machine: 100,000 such turns took 4.2-5.7 s on two idle
 * cores, and 0.7-0.8 s on one.
 */
export function pinToOneCore(): string[] {
  const [, list = '0'] = /^Cpus_allowed_list:\s*(\S+)/m.exec(readFileSync('/proc/self/status', 'utf8')) ?? []
  const cores = list.split(',').flatMap((range) => {
    const [first = 0, last = first] = range.split('-').map(Number)
    return Array.from({ length: last - first + 1 }, (_, i) => first + i)
  })
  return ['taskset', '--cpu-list', String(cores[nextCore++ % cores.length])]
}
