import { resolvePaths } from '../../base/platform/paths.ts'
import { runBackupCommand } from '../cts-backup.ts'

const { NETQ_ROOT = '/' } = process.env
process.exitCode = await runBackupCommand(process.argv.slice(2), resolvePaths(NETQ_ROOT))
