import { runBackupCommand } from '../app/cts-backup.ts'
import { resolvePaths } from '../platform/paths.ts'

const { NETQ_ROOT = '/' } = process.env
process.exitCode = await runBackupCommand(process.argv.slice(2), resolvePaths(NETQ_ROOT))
