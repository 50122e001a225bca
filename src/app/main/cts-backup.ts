import { resolvePaths } from '../../base/platform/paths.ts'
import { superviseBackup } from '../cts-backup-watchdog.ts'

const { NETQ_ROOT = '/' } = process.env
process.exitCode = await superviseBackup(process.argv.slice(2), resolvePaths(NETQ_ROOT))
