import { ensureBaseImage, ensureDerivedImage, type SystemName } from '../machines/base-image.ts'

/** What the Containerfile installs for the collectors. */
const COLLECTOR_PACKAGES = ['nftables', 'iptables', 'ipset', 'wireguard-tools', 'ethtool']
const PREPARE_SCRIPT = `apt-get purge --yes --autoremove nftables && apt-get update &&
  apt-get install --yes --no-install-recommends --download-only "$@"`

/**
 * Returns a root file system that stands in for `debian:12-slim`. It has none of the collectors' programs, so
 * an image has only those that its build installs. They are in apt's cache: the engines have no network.
 */
export function ensureImageBase(system: SystemName = 'debian-12'): string {
  return ensureDerivedImage(ensureBaseImage({ system }), PREPARE_SCRIPT, COLLECTOR_PACKAGES)
}
