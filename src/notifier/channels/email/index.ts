import { AdaptiveBatcher } from '../batches.ts'
import { defineIntegrationType } from '../define.ts'
import { Mailer } from './mailer.ts'
import { emailSchema } from './schema.ts'

/** E-mail through an SMTP server: one mail for all that is pending. */
export const emailIntegration = defineIntegrationType({
  type: 'email',
  secrets: ['password'],
  schema: emailSchema,
  createChannel(settings, context) {
    const mailer = new Mailer(settings, context)
    const batcher = new AdaptiveBatcher(500)
    return {
      send: (notifications, signal) => batcher.send(notifications, (batch) => mailer.deliver(batch, signal)),
      close: () => mailer.close(),
    }
  },
})
