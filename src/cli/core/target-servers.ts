import { dirname, join, resolve } from 'node:path'
import { readFileIfExists } from '../../base/platform/files.ts'
import {
  belongsToAnotherUser,
  findDemoDirectory,
  INSTALLATION_KIND,
} from '../../base/platform/install-location.ts'
import { errorMessage } from '../../base/platform/log.ts'

/** The root directory of a server or node. It has a name and address only in a demo. */
export interface CliTarget {
  readonly root: string
  readonly name?: string
  readonly address?: string
}

export interface CliTargets {
  /** Servers in the order in which they are tried. */
  readonly servers: readonly CliTarget[]
  readonly node: CliTarget
  /** This machine runs a demo with several servers, which `--on` can select. */
  readonly isDemo: boolean
  readonly canStartDemo?: boolean
}

/**
 * Determines the servers and the node that commands act on. NETQ_ROOT is the root directory of the local
 * server or node (default `/`). If it is unset, NETQ_DEMO may name a file that lists the servers and node of
 * a demo. Throws if that file is invalid.
 */
export function readCliTargets(env: NodeJS.ProcessEnv): CliTargets {
  const file = env.NETQ_ROOT ? undefined : env.NETQ_DEMO || findDefaultTargetsFile(env)
  const text = file === undefined ? undefined : readFileIfExists(file)
  if (file === undefined || text === undefined) {
    const local = { root: resolve(env.NETQ_ROOT || '/') }
    return { servers: [local], node: local, isDemo: false, canStartDemo: file !== undefined }
  }
  try {
    const json = JSON.parse(text) as { servers?: unknown; node?: unknown }
    if (!Array.isArray(json.servers) || json.servers.length === 0) throw new Error('no servers listed')
    const servers = json.servers.map((entry) => parseTarget(entry, file))
    return { servers, node: parseTarget(json.node, file), isDemo: true }
  } catch (error) {
    throw new Error(`${file} is invalid (${errorMessage(error)}). Restart the demo, or set NETQ_ROOT.`)
  }
}

/** Locates the user's demo for the npm package. In a checkout, `bin/netq` sets NETQ_DEMO. */
function findDefaultTargetsFile(env: NodeJS.ProcessEnv): string | undefined {
  if (INSTALLATION_KIND !== 'npm') return undefined
  const directory = findDemoDirectory(env)
  return belongsToAnotherUser(directory) ? undefined : join(directory, 'places.json')
}

function parseTarget(entry: unknown, file: string): CliTarget {
  const { name, root, address } = (entry ?? {}) as Record<string, unknown>
  if (typeof name !== 'string' || typeof root !== 'string')
    throw new Error('every entry requires a name and a root directory')
  return { name, root: resolve(dirname(file), root), ...(typeof address === 'string' ? { address } : {}) }
}

/** Lists the names that `--on` accepts. */
export function listTargetNames(targets: CliTargets): string[] {
  return targets.isDemo ? [...new Set([...targets.servers, targets.node].map((target) => target.name!))] : []
}

/** Returns the target that `--on` selects. Throws if there is none. */
export function getTargetByName(targets: CliTargets, on: string): CliTarget {
  if (!targets.isDemo) {
    throw new Error(
      '`--on` selects a demo server, but no demo is running here. Omit it, or run the command on that server.',
    )
  }
  const target = [...targets.servers, targets.node].find((entry) => entry.name === on)
  if (target) return target
  const names = listTargetNames(targets).join(', ')
  throw new Error(`unknown \`--on\` target ${JSON.stringify(on)}. Valid targets: ${names}.`)
}

/** Returns `ts01 (127.0.0.5)` in a demo, and `this server` otherwise. */
export function formatTargetName(target: CliTarget): string {
  if (target.name === undefined) return 'this server'
  return target.address ? `${target.name} (${target.address})` : target.name
}
