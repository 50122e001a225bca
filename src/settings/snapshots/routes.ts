import { defineRecordRoutes } from '../framework/routes.ts'

export const snapshotRoutes = defineRecordRoutes('moments', 'snapshot', 'operator')
