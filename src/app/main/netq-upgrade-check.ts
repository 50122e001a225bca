import { resolvePaths } from '../../base/platform/paths.ts'
import { runUpgradeCheck } from '../netq-upgrade-check.ts'

const { NETQ_ROOT = '/', NETQ_CONTAINER_ROLE } = process.env
const host = { isServer: process.argv[2] !== 'node', isContainer: NETQ_CONTAINER_ROLE !== undefined }
const { status, text } = await runUpgradeCheck(resolvePaths(NETQ_ROOT), host)
process.stdout.write(text)
process.exitCode = status
