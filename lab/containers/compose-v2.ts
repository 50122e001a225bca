import { ensureCondaFile } from '../util/conda.ts'

/** Returns the path of Compose v2, which Debian 12 lacks. */
export const ensureComposeV2 = (): string =>
  ensureCondaFile('compose-2', ['docker-compose=2'], 'bin/docker-compose')
