import { expect, it } from 'vitest'
import { summarizePorts } from '../../../../../src/collect/linux/host/asic.ts'

/** The lines are written from Cumulus Linux's documentation. */
it.each([
  [
    '1=4x ,2=disabled ,3=1x,4=1x,5=2x,6=8x',
    '2 unsplit & 1 split into 2 & 1 split into 4 & 1 split into 8 & 1 disabled',
  ],
  ['1=100G,2=4x25G,3=40G/4,4 = 10G # uplink,5=disabled', '2 x 10G & 2 x 100G & 1 disabled'],
  ['1=4x10G,2=1x,3=loopback', '1 x 40G & 1 unsplit & 1 loopback'],
  ['1=100G,2=fast,3=,4=40G/0', '1 x 100G & 3 unknown'],
  ['', undefined],
])('summarizes the ports.conf %j', (lines, summary) => {
  expect(summarizePorts(lines.split(','))).toBe(summary)
})
