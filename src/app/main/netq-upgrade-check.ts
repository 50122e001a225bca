import { resolvePaths } from '../../base/platform/paths.ts'
import { checkUpgrade } from '../netq-upgrade-check.ts'

const { NETQ_ROOT = '/', NETQ_CONTAINER_ROLE } = process.env
const { isRefused, text } = await checkUpgrade(resolvePaths(NETQ_ROOT), NETQ_CONTAINER_ROLE !== undefined)
process.stdout.write(text)
process.exitCode = isRefused ? 1 : 0
