// The CLI loads these routes at its start, so they are apart from the schemas, which load zod.

import { defineRecordRoutes } from './framework/routes.ts'

export const apiTokenRoutes = defineRecordRoutes('tokens', 'api-token')

export const backupRecipientRoutes = defineRecordRoutes('recipients', 'backup-recipient')

export const snapshotRoutes = defineRecordRoutes('moments', 'snapshot', 'operator')

export const suppressionRoutes = defineRecordRoutes('suppressions', 'suppression')

export const validationRoutes = defineRecordRoutes('validations', 'validation')
