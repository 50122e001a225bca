import { resolvePaths } from '../../base/platform/paths.ts'
import { runSupportCommand } from '../cts-support.ts'

const { NETQ_ROOT = '/' } = process.env
process.exitCode = await runSupportCommand(process.argv.slice(2), resolvePaths(NETQ_ROOT))
