import { execFileSync, spawn } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { LabNetwork } from '../../lab/cluster/netns.ts'
import { ensureKubernetesProgram } from '../../lab/kubernetes/programs.ts'
import { endChild } from '../../lab/util/child.ts'
import { VERSION } from '../../src/base/version.ts'
import { CHART } from '../support/helm.ts'
import { until } from '../support/until.ts'

const ADDRESS = '10.0.0.5'
const FINGERPRINT = Array(32).fill('AB').join(':')

it('a real API server accepts the chart, its upgrade and its removal', { timeout: 600_000 }, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'helm-'))
  const network = new LabNetwork(`nqt-${process.env.NETQ_TEST_RUN}-`, [{ name: 'k8s', address: ADDRESS }])
  network.create()
  onTestFinished(() => {
    network.remove()
    rmSync(folder, { recursive: true, force: true })
  })
  const [enter, ...inside] = network.inside(ADDRESS)
  const options = { cwd: folder, env: { PATH: process.env.PATH, HOME: folder } }
  const start = (name, ...args) => {
    const child = spawn(enter, [...inside, ensureKubernetesProgram(name), ...args], {
      ...options,
      stdio: 'ignore',
    })
    onTestFinished(() => endChild(child))
  }
  const run = (...argv) =>
    execFileSync(enter, [...inside, ...argv], { ...options, encoding: 'utf8', stdio: 'pipe' })
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  writeFileSync(join(folder, 'key'), privateKey.export({ type: 'pkcs1', format: 'pem' }))
  writeFileSync(join(folder, 'tokens'), 'test,admin,1,system:masters\n')
  start('etcd', '--data-dir=etcd')
  start(
    'kube-apiserver',
    ...['--etcd-servers=http://127.0.0.1:2379', `--advertise-address=${ADDRESS}`, '--cert-dir=.'],
    ...['--service-account-key-file=key', '--service-account-signing-key-file=key'],
    ...['--service-account-issuer=https://localhost', '--token-auth-file=tokens'],
  )
  const url = 'https://127.0.0.1:6443'
  const get = (path) => run('curl', '-fsk', '--oauth2-bearer', 'test', url + path)
  const post = (path, body) =>
    JSON.parse(run('curl', '-sk', '--oauth2-bearer', 'test', '--json', JSON.stringify(body), url + path))
  /** Does what the DaemonSet's controller would do, in a namespace with this level of Pod Security. */
  const createPod = (level, spec) => {
    const labels = { 'pod-security.kubernetes.io/enforce': level }
    post('/api/v1/namespaces', { metadata: { name: level, labels } })
    post(`/api/v1/namespaces/${level}/serviceaccounts`, { metadata: { name: 'default' } })
    return post(`/api/v1/namespaces/${level}/pods`, { metadata: { name: 'netq' }, spec })
  }
  const listPods = () =>
    JSON.parse(get('/apis/apps/v1/daemonsets')).items.map(({ spec }) => spec.template.spec)
  const helm = (...args) =>
    run(
      ensureKubernetesProgram('helm'),
      ...args,
      `--kube-apiserver=${url}`,
      '--kube-token=test',
      '--kube-insecure-skip-tls-verify',
    )
  await until('the API server is ready', () => get('/readyz') === 'ok', 120_000)

  expect(helm('show', 'chart', CHART)).toContain(`appVersion: ${VERSION}`)
  expect(() => helm('install', 'netq', CHART, '--set=image=a')).toThrow('one or three addresses')
  const withoutToken = '--set=image=netq-agent:1,servers={10.0.0.5,10.0.0.6,10.0.0.7}'
  const unpinned = `${withoutToken},tokenSecret=netq`
  expect(() => helm('install', 'netq', CHART, unpinned)).toThrow('tokenSecret requires fingerprints')
  const fingerprints = Array(3).fill(FINGERPRINT)
  const values = `${unpinned},fingerprints={${fingerprints}}`
  helm('lint', '--strict', CHART, values)
  helm('install', 'netq', CHART, values)
  const env = [
    { value: '10.0.0.5 10.0.0.6 10.0.0.7' },
    { valueFrom: { secretKeyRef: { name: 'netq' } } },
    { value: fingerprints.join(' ') },
  ]
  const [pod] = listPods()
  const volumes = [{}, { name: 'host-run' }, { name: 'sockets' }]
  expect(pod).toMatchObject({ hostNetwork: true, containers: [{ env }, { name: 'links' }], volumes })
  expect(pod.containers[0].volumeMounts.map(({ name }) => name)).toEqual(['state', 'sockets'])
  const [agent, links] = pod.containers
  expect(agent.securityContext).toMatchObject({
    allowPrivilegeEscalation: false,
    capabilities: { drop: ['ALL'] },
  })
  // helm-pod.test.ts shows that this user cannot reach this mount.
  for (const linker of [...pod.initContainers, links])
    expect(linker).toMatchObject({
      securityContext: { runAsUser: 60903, readOnlyRootFilesystem: true, capabilities: { drop: ['ALL'] } },
      volumeMounts: [{ name: 'host-run', mountPath: '/var/lib/netq-links/run' }],
    })
  expect([pod.shareProcessNamespace, pod.hostPID]).toEqual([undefined, undefined])
  expect(createPod('baseline', pod).message).toContain('violates PodSecurity "baseline')
  expect(createPod('privileged', pod)).toMatchObject({ kind: 'Pod' })

  // As with --reuse-values from release 0.4.0, which has none of them.
  helm('upgrade', 'netq', CHART, `${values},securityContext=null,podSecurityContext=null`)
  expect(listPods()).toEqual([pod])
  expect(() => helm('upgrade', 'netq', CHART, `${unpinned},fingerprints=null`)).toThrow(
    'requires fingerprints',
  )
  helm('upgrade', 'netq', CHART, `${withoutToken},fingerprints=null`)
  expect(listPods()[0].containers[0].env).toMatchObject(env.slice(0, 1))

  const pin = (...list) => helm('upgrade', 'netq', CHART, `${unpinned},fingerprints={${list}}`)
  expect(() => pin(FINGERPRINT)).toThrow('one for each of the servers')
  expect(() => pin(FINGERPRINT, FINGERPRINT, 'AB:CD')).toThrow('AB:CD is not a SHA-256 fingerprint')
  pin(FINGERPRINT, FINGERPRINT, FINGERPRINT)
  expect(listPods()[0].containers[0].env.at(-1).value).toBe(Array(3).fill(FINGERPRINT).join(' '))

  const contexts = 'podSecurityContext.seLinuxOptions.type=spc_t,securityContext.capabilities.add={BPF}'
  helm('upgrade', 'netq', CHART, `${values},hostDaemons=false,${contexts}`)
  expect(listPods()).toMatchObject([
    {
      securityContext: { seLinuxOptions: { type: 'spc_t' } },
      containers: [{ securityContext: { capabilities: { add: ['BPF'], drop: ['ALL'] } } }],
      volumes: [{ name: 'state' }],
    },
  ])
  helm('uninstall', 'netq')
  expect(listPods()).toEqual([])
})
