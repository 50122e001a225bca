import { spawn } from 'node:child_process'

const PROGRESS_INTERVAL_MS = 15_000

/**
 * @typedef {object} Ended
 * @property {number | null} status
 * @property {string} output standard output and standard error
 * @property {string} why the reason for a failure; '' on success
 */

/**
 * Runs a slow command with its output captured. Prints a progress line every 15 s, and kills the command and
 * its children at the timeout.
 * @param {readonly string[]} argv
 * @param {object} how
 * @param {string} how.waitsFor e.g. `the npm registry https://...`
 * @param {number} how.limitMs
 * @param {NodeJS.ProcessEnv} [how.env]
 * @param {string} [how.cwd]
 * @param {import('node:child_process').IOType} [how.input] where its standard input comes from
 * @param {readonly number[]} [how.files] further open files that it inherits, from 3 on
 * @returns {Promise<Ended>}
 */
export function runWithProgress(argv, { waitsFor, limitMs, env, cwd, input = 'ignore', files = [] }) {
  const [command = '', ...rest] = argv
  // A command that may prompt for a password stays in the foreground. Others get a process group, which can
  // be killed as a whole.
  const detached = input === 'ignore'
  const child = spawn(command, rest, { stdio: [input, 'pipe', 'pipe', ...files], env, cwd, detached })
  let output = ''
  let why = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream?.setEncoding('utf8').on('data', (text) => {
      output += text
    })
  }
  const end = () => {
    try {
      if (child.pid !== undefined) process.kill(detached ? -child.pid : child.pid, 'SIGTERM')
    } catch {
      // The process has already exited.
    }
  }
  const stop = () => {
    end()
    process.exit(130)
  }
  for (const signal of /** @type {const} */ (['SIGINT', 'SIGTERM', 'SIGHUP'])) process.once(signal, stop)
  const start = performance.now()
  const progress = setInterval(() => {
    const seconds = Math.round((performance.now() - start) / 1000)
    process.stderr.write(`\n  ${seconds} s elapsed, waiting for ${waitsFor}; press Ctrl-C to cancel\n`)
  }, PROGRESS_INTERVAL_MS)
  const limit = setTimeout(() => {
    why = `timed out after ${limitMs / 1000} s`
    end()
  }, limitMs)
  return new Promise((resolve) => {
    const done = (/** @type {number | null} */ status) => {
      clearInterval(progress)
      clearTimeout(limit)
      for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.off(signal, stop)
      resolve({ status, output, why })
    }
    child.once('error', (error) => {
      why = `cannot be run: ${error.message}`
      done(null)
    })
    child.once('close', (code, signal) => {
      if (code !== 0) why ||= `exited with ${signal ?? `status ${code}`}`
      done(code)
    })
  })
}
