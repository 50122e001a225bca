import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, renameSync, rmSync } from 'node:fs'
import { ensureBaseImage, type SystemName } from '../machines/base-image.ts'

/** What the Containerfile installs for the collectors. */
const COLLECTOR_PACKAGES = ['nftables', 'iptables', 'ipset', 'wireguard-tools', 'ethtool']
const PREPARE_SCRIPT = `apt-get purge --yes --autoremove nftables && apt-get update &&
  apt-get install --yes --no-install-recommends --download-only "$@"`
/** Only ends a hang. */
const TIMEOUT_MS = 600_000

/**
 * Returns a root file system that stands in for `debian:12-slim`. It has none of the collectors' programs, so
 * an image has only those that its build installs. They are in apt's cache: the engines have no network.
 */
export function ensureImageBase(system: SystemName = 'debian-12'): string {
  const machine = ensureBaseImage({ system })
  const digest = createHash('sha256').update(`${PREPARE_SCRIPT} ${COLLECTOR_PACKAGES}`).digest('hex')
  const base = `${machine}-image-${digest.slice(0, 8)}`
  if (existsSync(base)) return base
  const staging = `${base}.${process.pid}`
  try {
    execFileSync('cp', ['-a', machine, staging])
    execFileSync('chroot', [staging, 'sh', '-c', PREPARE_SCRIPT, 'sh', ...COLLECTOR_PACKAGES], {
      env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' },
      stdio: 'pipe',
      timeout: TIMEOUT_MS,
    })
    // A concurrent run may have created it.
    if (!existsSync(base)) renameSync(staging, base)
  } finally {
    rmSync(staging, { recursive: true, force: true })
  }
  return base
}
