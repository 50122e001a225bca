import { defineRecordRoutes } from '../framework/routes.ts'

export const backupRecipientRoutes = defineRecordRoutes('recipients', 'backup-recipient')
