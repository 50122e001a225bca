// Preloaded into the programs under test by breakpoint.ts and interrupted.ts. It acts within the write of a
// line, so the program cannot get any further, however late the test notices.
const { existsSync, readFileSync, renameSync } = require('node:fs')

function afterWrite(stream, onText) {
  const write = stream.write.bind(stream)
  stream.write = (text, ...rest) => {
    const result = write(text, ...rest)
    onText(String(text))
    return result
  }
}

if (process.argv[1]?.endsWith('cts-auth.js')) {
  const path = `${process.env.NETQ_ROOT}/breakpoint`
  afterWrite(process.stderr, (line) => {
    if (!existsSync(path) || !new RegExp(readFileSync(path, 'utf8')).test(line)) return
    renameSync(path, `${path}.reached`)
    process.kill(process.pid, 'SIGSTOP')
  })
}

if (process.env.NETQ_TEST_KILL_AFTER_LINES) {
  let remaining = Number(process.env.NETQ_TEST_KILL_AFTER_LINES)
  afterWrite(process.stdout, (text) => {
    remaining -= text.split('\n').length - 1
    if (remaining <= 0) process.kill(process.pid, 'SIGKILL')
  })
}
