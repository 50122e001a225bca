/** Decides whether a container's kernel forwards the node's traffic. */

import { readFileSync, readlinkSync } from 'node:fs'
import { listDirectory } from '../../base/platform/files.ts'
import type { ContainerDetails } from './docker.ts'

/** With this label, the lab's author overrules the signs below for the kind `linux`. */
const OVERRIDE_LABEL = 'netq-data-plane'

/** netlab runs some virtual machines and appliances under the kind `linux`. */
const FOREIGN_IMAGE = /vrnetlab|(^|\/)vr-|netscaler|(^|[/-])vpp([:@-]|$)/
/** The entry point of vrnetlab's images, whatever they are called. */
const FOREIGN_ENTRY_POINT = /(^|\/)launch\.py$/
/** Virtual machines and user-space forwarders, as in /proc/<pid>/comm. */
const FOREIGN_PROCESS = /^(qemu-(system|kvm)|firecracker|vpp(_main)?$|NSPPE|syncd$|simple_switch)/
/** Other runtimes, such as Kata and gVisor, give the container a kernel of its own. */
const NATIVE_RUNTIME = /^$|runc|crun|nvidia/

const DRIVER_KINDS: Readonly<Record<string, RegExp>> = {
  eos: /^(vr-)?(arista_)?[cv]eos$/,
  nxos: /^(vr-)?(cisco_)?n9kv$/,
  junos: /^(vr-)?(juniper_)?(vmx|vqfx|vsrx|[cv]junos\w+)$/,
}

/** Returns the driver that can poll this kind of node, if there is one. */
export const findDriver = (kind: string): string | undefined =>
  Object.keys(DRIVER_KINDS).find((driver) => DRIVER_KINDS[driver]!.test(kind))

/**
 * Returns why the kernel does not describe this node, or undefined if it does.
 * @param foreignProcess see `findForeignProcesses`
 */
export function explainForeignDataPlane(
  kind: string,
  labels: Readonly<Record<string, string>>,
  { Path, Config, HostConfig }: ContainerDetails,
  foreignProcess: string | undefined,
): string | undefined {
  if (kind !== 'linux') return `kind ${kind}`
  if (labels[OVERRIDE_LABEL] === 'linux') return undefined
  if (labels[OVERRIDE_LABEL] !== undefined) return `label ${OVERRIDE_LABEL}`
  if (FOREIGN_IMAGE.test(Config.Image) || FOREIGN_ENTRY_POINT.test(Path)) return `image ${Config.Image}`
  if (!NATIVE_RUNTIME.test(HostConfig.Runtime ?? '')) return `runtime ${HostConfig.Runtime}`
  return foreignProcess === undefined ? undefined : `runs ${foreignProcess}`
}

/** Returns the name of a process with a data plane of its own, for each network namespace that has one. */
export function findForeignProcesses(): Map<string, string> {
  const names = new Map<string, string>()
  for (const pid of listDirectory('/proc').filter((entry) => /^\d+$/.test(entry))) {
    const name = readProcessFile(pid, 'comm').trim()
    const namespace = FOREIGN_PROCESS.test(name) ? readNetworkNamespace(pid) : undefined
    if (namespace !== undefined) names.set(namespace, name)
  }
  return names
}

/** Returns undefined if the process has ended. */
export function readNetworkNamespace(pid: number | string): string | undefined {
  try {
    return readlinkSync(`/proc/${pid}/ns/net`)
  } catch {
    return undefined
  }
}

/** Returns an empty text if the process has ended. */
export function readProcessFile(pid: number | string, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8')
  } catch {
    return ''
  }
}
