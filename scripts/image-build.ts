/** Builds the container images from the Debian packages. */
import { copyFileSync, cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

const SOURCE_DIR = join(import.meta.dirname, '../packaging/container/image')

export interface ImageBuild {
  /** Paths of the package files. Only the server image needs netq-ts. */
  readonly packages: { readonly 'netq-agent': string; readonly 'netq-ts'?: string }
  /** By default, both images. */
  readonly targets?: readonly ('server' | 'agent')[]
  readonly tags: readonly string[]
  /** Undefined keeps the default of the Containerfile. */
  readonly baseImage: string | undefined
  readonly extraPackages: readonly string[] | undefined
  /** Runs the engine's `build` command with these arguments, and rejects if it fails. */
  runBuild(args: readonly string[]): Promise<unknown>
}

/** Builds netq-server and netq-agent, which share the layer with Node and the agent. */
export async function buildImages({
  packages,
  targets = ['server', 'agent'],
  tags,
  baseImage,
  extraPackages,
  runBuild,
}: ImageBuild): Promise<void> {
  const context = mkdtempSync(join(tmpdir(), 'netq-image-'))
  const buildArgs = Object.entries({ BASE_IMAGE: baseImage, EXTRA_PACKAGES: extraPackages?.join(' ') })
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `--build-arg=${name}=${value}`)
  try {
    cpSync(SOURCE_DIR, context, { recursive: true })
    for (const [name, file] of Object.entries(packages)) copyFileSync(file, join(context, `${name}.deb`))
    for (const target of targets) {
      const names = tags.map((tag) => `--tag=netq-${target}:${tag}`)
      await runBuild([
        `--file=${join(context, 'Containerfile')}`,
        `--target=${target}`,
        ...names,
        ...buildArgs,
        context,
      ])
    }
  } finally {
    rmSync(context, { recursive: true, force: true })
  }
}
