import { ensureCondaFile } from '../util/conda.ts'

const PACKAGES = ['kubernetes-server=1.34', 'kubernetes-node=1.34', 'kubernetes-helm', 'etcd']

/** Returns the path of a program of Kubernetes, Helm or etcd. The first call installs them all. */
export const ensureKubernetesProgram = (name: string): string =>
  ensureCondaFile('kubernetes', PACKAGES, `bin/${name}`)
