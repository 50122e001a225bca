import { runSupportCommand } from '../app/cts-support.ts'
import { resolvePaths } from '../platform/paths.ts'

const { NETQ_ROOT = '/' } = process.env
process.exitCode = await runSupportCommand(process.argv.slice(2), resolvePaths(NETQ_ROOT))
