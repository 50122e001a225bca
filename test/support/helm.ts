import { join } from 'node:path'
import { ensureCondaFile } from '../../lab/util/conda.ts'

export const CHART = join(import.meta.dirname, '../../packaging/helm/netq-agent')

/** Returns the path of `helm`, `etcd` or `kube-apiserver`. */
export const ensureKubernetesProgram = (name: string): string =>
  ensureCondaFile('kubernetes', ['kubernetes-server', 'kubernetes-helm', 'etcd'], `bin/${name}`)
