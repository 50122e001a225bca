import { join } from 'node:path'

export const CHART = join(import.meta.dirname, '../../packaging/helm/netq-agent')
