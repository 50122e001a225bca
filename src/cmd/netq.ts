import { createProcessIo } from '../cli/core/io.ts'
import { runCommandLine } from '../cli/main.ts'
import { EXIT } from '../model/messages/exit.ts'

// Not awaited here: the bundle is CommonJS, which starts faster than a module, and has no top-level await.
runCommandLine(process.argv.slice(2), process.env, createProcessIo())
  // The standard error cannot be written: there is nobody to be told.
  .catch(() => EXIT.failed)
  .then((status) => {
    process.exitCode = status
  })
