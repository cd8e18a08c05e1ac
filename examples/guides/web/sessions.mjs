// Keeps the login sessions of Express or Fastify in the cluster.
import fastifyCookie from '@fastify/cookie'
import fastifySession from '@fastify/session'
import session from 'express-session'
import { sessionStore } from 'helios-raft/cluster'

export function inExpress(app, cluster, secret) {
  const store = sessionStore(cluster, { Store: session.Store })
  app.use(session({ store, secret, resave: false, saveUninitialized: false }))
}

export async function inFastify(app, cluster, secret) {
  await app.register(fastifyCookie)
  await app.register(fastifySession, {
    store: sessionStore(cluster),
    secret,
    saveUninitialized: false,
    rolling: false,
    cookie: { secure: 'auto' },
  })
}
