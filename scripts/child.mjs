import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { constants } from 'node:os'
import { environment, node24 } from './modules.mjs'

/**
 * A repeat within this time is a duplicate: npm and `timeout` forward signals that the group also received.
 */
const DUPLICATE_SIGNAL_MS = 1000

/**
 * Runs a project script with Node 24 on this terminal and delivers each signal exactly once, because many
 * programs treat a second SIGINT as a forced exit. In the foreground the child gets Ctrl-C from the terminal,
 * and npm's copy is dropped. Otherwise the child gets its own process group and receives signals only from
 * here.
 * @param {string} root
 * @param {readonly string[]} argv the script and its arguments
 * @returns {Promise<number>} the exit status, 128 + N after signal N
 */
export function runWithNode24(root, argv) {
  const foreground = isForeground()
  const child = spawn(node24(root), argv, { stdio: 'inherit', env: environment(root), detached: !foreground })
  /** @type {Map<NodeJS.Signals, number>} */
  const last = new Map()
  for (const signal of /** @type {const} */ (['SIGINT', 'SIGTERM', 'SIGHUP'])) {
    process.on(signal, () => {
      if (foreground && signal !== 'SIGTERM') return
      const again = Date.now() - (last.get(signal) ?? 0) < DUPLICATE_SIGNAL_MS
      if (again) return
      last.set(signal, Date.now())
      child.kill(signal)
    })
  }
  return new Promise((end, reject) => {
    child.on('error', reject)
    child.on('exit', (code, signal) => end(code ?? 128 + (signal ? constants.signals[signal] : 0)))
  })
}

/** True if this process is in the terminal's foreground group (fields 5 and 8 of /proc/self/stat). */
function isForeground() {
  if (!process.stdin.isTTY) return false
  const stat = readFileSync('/proc/self/stat', 'utf8')
  const [, , group, , , terminalGroup] = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  return group === terminalGroup
}
