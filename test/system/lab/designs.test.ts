import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { DesignTrial } from '../../../lab/designs/trial.ts'
import { vrrp } from '../../../lab/designs/vrrp.ts'
import { findFabricBlocker } from '../../../lab/fabric/network.ts'
import { skip } from '../../setup/skip.ts'
import { checkout } from '../../support/fabric.ts'

const blocker = findFabricBlocker()
if (blocker !== undefined) it('VRRP design', () => skip(blocker))
else
  describe('VRRP design', () => {
    const trial = new DesignTrial(vrrp, {
      checkout,
      prefix: `nqt-${process.env.NETQ_TEST_RUN}-d${process.pid}-`,
    })
    beforeAll(() => trial.start())
    afterAll(() => trial.remove())

    it('shows the routers of keepalived and of vrrpd', async () => {
      const { out } = await trial.netq('show', 'vrrp')
      expect(out).toMatch(/^gw1 +eth1 +10 +master +200 +10\.50\.1\.1 +keepalived/m)
      expect(out).toMatch(/^gw1 +eth2 +20 +master +200 +10\.50\.2\.1 +vrrpd/m)
      expect(out).toMatch(/^gw2 +eth1 +10 +backup +100 +10\.50\.1\.1 +keepalived/m)
      expect(out).toMatch(/^gw2 +eth2 +20 +backup +100 +10\.50\.2\.1 +vrrpd/m)
    })

    it.each(vrrp.changes)('agrees with the network when $name', async (change) => {
      await expect(trial.test(change)).resolves.toBeUndefined()
    })
  })
