import { expect, it } from 'vitest'
import { explainForeignDataPlane, findDriver } from '../../../src/watch/discovery/data-plane.ts'

function explain({ kind = 'linux', image = 'debian', path = 'sh', runtime = 'runc', labels = {}, process }) {
  const details = { Path: path, Config: { Image: image }, HostConfig: { Runtime: runtime } }
  return explainForeignDataPlane(kind, labels, details, process)
}

it.each(['quay.io/frrouting/frr:10.5.3', 'python:3.13-alpine', 'netlab/bird:latest', 'example/dvr-tools'])(
  'the kernel forwards in %s',
  (image) => expect(explain({ image })).toBeUndefined(),
)

it.each([
  [{ kind: 'nokia_srlinux' }, 'kind nokia_srlinux'],
  [{ kind: 'ceos', labels: { 'netq-data-plane': 'linux' } }, 'kind ceos'],
  [{ image: 'netlab/netscaler' }, 'image netlab/netscaler'],
  [{ image: 'vrnetlab/vr-fortios:7' }, 'image vrnetlab/vr-fortios:7'],
  [{ image: 'renamed', path: '/launch.py' }, 'image renamed'],
  [{ runtime: 'runsc' }, 'runtime runsc'],
  [{ process: 'vpp_main' }, 'runs vpp_main'],
  [{ labels: { 'netq-data-plane': 'other' } }, 'label netq-data-plane'],
  [{ process: 'qemu-kvm', labels: { 'netq-data-plane': 'linux' } }, undefined],
])('%j is explained as %s', (node, reason) => expect(explain(node)).toBe(reason))

it.each([
  ['ceos', 'eos'],
  ['vr-arista_veos', 'eos'],
  ['cisco_n9kv', 'nxos'],
  ['juniper_vjunosswitch', 'junos'],
  ['vr-vmx', 'junos'],
  ['juniper_crpd', undefined],
  ['linux', undefined],
])('the kind %s has the driver %s', (kind, driver) => expect(findDriver(kind)).toBe(driver))
