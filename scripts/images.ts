/** `npm run images` builds the packages, and from them the images netq-server and netq-agent. */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { VERSION } from '../src/base/version.ts'
import { buildImages } from './image-build.ts'
import { SetupError } from './setup-error.mjs'

const USAGE = 'Usage: npm run images [-- [--engine docker|podman] [--base <image>] [--with <package>,...]]'
/** Each engine's build command. Podman's default format has no health check. */
const BUILD_COMMANDS: Readonly<Record<string, readonly string[]>> = {
  docker: ['build'],
  podman: ['build', '--format=docker'],
}

try {
  await main()
} catch (error) {
  if (!(error instanceof SetupError)) throw error
  console.error(error.message)
  process.exitCode = 1
}

async function main(): Promise<void> {
  const options = parseOptions()
  const candidates = options.engine === undefined ? Object.keys(BUILD_COMMANDS) : [options.engine]
  const engine = candidates.find((name) => spawnSync(name, ['info'], { stdio: 'ignore' }).status === 0)
  if (engine === undefined) {
    const commands = candidates.map((name) => `"${name} info"`).join(' or ')
    throw new SetupError(
      `No container engine responds. Nothing was built. Make ${commands} work for this user.`,
    )
  }
  run(process.execPath, [join(import.meta.dirname, 'deb.ts')])
  const arch = process.arch === 'arm64' ? 'arm64' : 'amd64'
  const toFile = (name: string) => join(import.meta.dirname, `../dist/deb/${name}_${VERSION}_${arch}.deb`)
  await buildImages({
    packages: { 'netq-agent': toFile('netq-agent'), 'netq-ts': toFile('netq-ts') },
    tags: [VERSION, 'latest'],
    baseImage: options.base,
    extraPackages: options.with?.split(','),
    runBuild: async (args) => run(engine, [...BUILD_COMMANDS[engine]!, ...args]),
  })
  process.stdout.write(`Built netq-server:${VERSION} and netq-agent:${VERSION}, also tagged latest.\n`)
}

function parseOptions(): { engine?: string; base?: string; with?: string } {
  const text = { type: 'string' } as const
  try {
    const { values } = parseArgs({ options: { engine: text, base: text, with: text } })
    if (values.engine === undefined || Object.hasOwn(BUILD_COMMANDS, values.engine)) return values
  } catch {
    // Reported below.
  }
  throw new SetupError(`${USAGE}\nNothing was built.`)
}

function run(command: string, args: readonly string[]): void {
  // Docker before 23 mounts the build context only with BuildKit enabled.
  const env = { ...process.env, DOCKER_BUILDKIT: '1' }
  if (spawnSync(command, args, { stdio: 'inherit', env }).status !== 0)
    throw new SetupError('The images could not be built; see the error above.')
}
