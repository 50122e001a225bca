import { createProcessIo } from '../../cli/core/io.ts'
import { runCommandLine } from '../../cli/main.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'

// No top-level await: the bundle is CommonJS, which starts faster than an ES module.
runCommandLine(process.argv.slice(2), process.env, createProcessIo())
  // Standard error is not writable, so the failure cannot be reported.
  .catch(() => EXIT_STATUS.failed)
  // All output has been written by now, and exiting skips Node's teardown.
  .then((status) => process.exit(status))
