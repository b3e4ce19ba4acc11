// Maps console actions to admin API requests. Each action has a CLI equivalent.

const lasting = ({ lasts_s }) => (lasts_s ? { for_ms: Number(lasts_s) * 1000 } : {});
const link = ({ from, to }) => [{ from, to }];

/** Both directions between a host and all others. */
const around = (host, { hosts }) => hosts.filter(({ name }) => name !== host).flatMap(({ name }) => [{ from: host, to: name }, { from: name, to: host }]);

/** The request path and body of each command, by name. */
export const COMMANDS = {
  kill: ({ host }) => [`v1/chaos/hosts/${host}/kill`, {}],
  stop: ({ host }) => [`v1/hosts/${host}/stop`, {}],
  start: ({ host }) => [`v1/hosts/${host}/start`, {}],
  partition: (details, state) => ["v1/chaos", { links: around(details.host, state), drop_percent: 100, ...lasting(details) }],
  delay: (details) => ["v1/chaos", { links: link(details), delay_ms: details.amount, ...lasting(details) }],
  drop: (details) => ["v1/chaos", { links: link(details), drop_percent: details.amount, ...lasting(details) }],
  heal: () => ["v1/chaos/heal", {}],
  take: ({ service }) => [`v1/control/trials/${service}/take`, {}],
  end: ({ service }) => [`v1/control/trials/${service}/end`, {}],
  restore: ({ revision }) => [`v1/control/revisions/${revision}/restore`, {}],
  redrive: ({ entry }) => ["v1/console/queue/redrive", { id: entry }],
  discard: ({ entry }) => ["v1/console/queue/discard", { id: entry }],
};
