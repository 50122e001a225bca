import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { buildImages } from '../../scripts/image-build.ts'
import { expectSuccess } from '../cluster/form.ts'
import { LabNetwork } from '../cluster/netns.ts'
import { spawnCommand } from '../cluster/run-cli.ts'
import { ContainerEngine, DOCKER_CLIENT } from '../containers/engine.ts'
import { ensureImageBase } from '../containers/image-base.ts'
import { runCleanups } from '../util/cleanup.ts'

const BUILD_HOST = { name: 'build', address: '10.0.0.5' }
const BASE_IMAGE = 'localhost/lab-base'

/**
 * Builds the agent image from the Containerfile, and returns the directory below `folder` with its files.
 * @param prefix see LabNetwork
 */
export async function unpackAgentImage(
  agentPackage: string,
  folder: string,
  prefix: string,
): Promise<string> {
  const files = join(folder, 'image')
  const network = new LabNetwork(prefix, [BUILD_HOST])
  const engine = new ContainerEngine(join(folder, 'engine'), network.namespacePath(BUILD_HOST.address))
  try {
    network.create()
    await engine.start()
    await engine.importImage(ensureImageBase(), BASE_IMAGE)
    await buildImages({
      packages: { 'netq-agent': agentPackage },
      targets: ['agent'],
      tags: ['latest'],
      baseImage: BASE_IMAGE,
      extraPackages: [],
      runBuild: (args) => expectSuccess(engine.docker('build', '--network=none', ...args)),
    })
    await expectSuccess(engine.docker('create', '--name=agent', 'netq-agent'))
    mkdirSync(files)
    const unpack = `${DOCKER_CLIENT} export agent | tar --extract --numeric-owner --directory "$0"`
    await expectSuccess(spawnCommand(['sh', '-c', unpack, files], engine.environment).done)
    return files
  } finally {
    await runCleanups(
      () => engine.remove(),
      () => network.remove(),
    )
  }
}
