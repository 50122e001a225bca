import { CONTAINER_NAME } from '../network/features/containers.ts'
import type { ChangeFamily } from './candidate.ts'

/** A container leaves. Its address is no endpoint, so that is harmless. */
export const containerChanges: ChangeFamily = {
  name: 'container',
  weight: 6,
  isExtended: true,
  async list({ read }) {
    if (!(await read('ip netns list')).includes(CONTAINER_NAME)) return []
    const apply = `ip -n ${CONTAINER_NAME} link del ${CONTAINER_NAME}`
    return [{ summary: 'remove the container', apply, undo: '' }]
  },
}
