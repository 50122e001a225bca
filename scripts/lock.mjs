import { spawnSync } from 'node:child_process'
import { closeSync, ftruncateSync, mkdirSync, openSync, readFileSync, writeSync } from 'node:fs'
import { dirname } from 'node:path'
import { SetupError } from './setup-error.mjs'

/**
 * Runs `work` under an exclusive flock, so a killed holder leaves no stale lock. The PID in the file is only
 * informational.
 * @template T
 * @param {string} file
 * @param {(fd: number) => Promise<T>} work a child that inherits `fd` also holds the lock while it lives
 * @returns {Promise<T>}
 */
export async function withLock(file, work) {
  mkdirSync(dirname(file), { recursive: true })
  const fd = openSync(file, 'a+')
  try {
    if (!lock(fd, '--nonblock')) {
      process.stderr.write(`Waiting for process ${readFileSync(file, 'utf8')} to finish its setup\n`)
      if (!lock(fd)) throw new SetupError(`Cannot lock ${file}. Nothing was changed; try again.`)
    }
    ftruncateSync(fd)
    writeSync(fd, String(process.pid))
    return await work(fd)
  } finally {
    closeSync(fd)
  }
}

/**
 * Locks the descriptor shared with flock(1); the lock outlives that process.
 * @param {number} fd
 * @param {...string} options
 */
function lock(fd, ...options) {
  const { error, status } = spawnSync('flock', [...options, '3'], {
    stdio: ['ignore', 'inherit', 'inherit', fd],
  })
  if (error) throw new SetupError(`Cannot run flock (Debian package util-linux): ${error.message}`)
  return status === 0
}
