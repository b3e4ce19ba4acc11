// The shape of the data that a host sends. Times are milliseconds since 1970, names end in their unit.

/**
 * @typedef {object} State What the page shows.
 * @property {"loading"|"live"|"lost"|"refused"} connection
 * @property {{code: string, message: string, token_file?: string}|null} refusal Why the host sends nothing.
 * @property {number} now By the clock of the host.
 * @property {number} [ahead_ms] How far that is ahead of the browser's.
 * @property {number} heard_ms When the host last sent something.
 * @property {string} cluster
 * @property {string} here The host that was asked.
 * @property {boolean} faults Whether they may be injected.
 * @property {Host[]} hosts
 * @property {Link[]} links
 * @property {Problem[]} problems
 * @property {Service[]} services
 * @property {Call[]} calls
 * @property {Group[]} groups
 * @property {Election[]} elections The last of each service.
 * @property {Queue|null} queue
 * @property {Changes|null} changes
 * @property {{at_ms: number, kind: string, text: string, href: string}[]} happenings The newest first.
 * @property {Line[]} log
 *
 * @typedef {object} Problem An entry of the list that `status` shows.
 * @property {string} about
 * @property {string} message
 * @property {string} remedy
 * @property {string} kind
 * @property {"critical"|"warning"} severity
 *
 * @typedef {object} Host A process that runs services.
 * @property {string} name
 * @property {number|null} pid
 * @property {"running"|"starting"|"stopping"|"down"|"stopped"} state
 * @property {number} since_ms When it came into this state.
 * @property {string|null} reason Why it is down.
 * @property {number} cpu_percent
 * @property {number} memory_bytes
 * @property {number} calls_per_s
 *
 * @typedef {object} Service
 * @property {string} name
 * @property {string[]} hosts Where it should run.
 * @property {string[]} running Where it does.
 * @property {{ordinal: number, digest: string}|null} version
 * @property {{ordinal: number, digest: string, percent: number}|null} canary
 * @property {number} calls_per_s
 * @property {number} errors_percent Of the last ten seconds.
 * @property {number} p50_us
 * @property {number} p99_us
 * @property {number[]} p99_history_us One a second, the newest last.
 *
 * @typedef {object} Call Calls from one service, or from outside, to another.
 * @property {string} from
 * @property {string} to
 * @property {number} calls_per_s
 * @property {number} errors_percent
 * @property {number} p99_us
 *
 * @typedef {object} Link One direction between two hosts.
 * @property {string} from
 * @property {string} to
 * @property {"up"|"down"|"unknown"} state
 * @property {number|null} round_trip_us
 * @property {Fault|null} fault
 *
 * @typedef {object} Fault An injected one.
 * @property {"cut"|"delay"|"drop"} kind
 * @property {number} amount Milliseconds of a delay, percent of messages that are dropped.
 * @property {number|null} until_ms
 *
 * @typedef {object} Replica
 * @property {string} host
 * @property {"leader"|"follower"|"candidate"|"learner"|"removed"|"absent"} role
 * @property {number} log The last entry that it has.
 * @property {number} applied The last entry whose effect its state has.
 * @property {object} [fetching] How far it is with getting the whole state.
 *
 * @typedef {object} Group The replicas of one service.
 * @property {string} service
 * @property {number} term
 * @property {string|null} leader
 * @property {number} writes_per_s
 * @property {Replica[]} replicas
 * @property {{term: number, leader: string, from_ms: number, to_ms: number|null}[]} [reigns] Who led when.
 *
 * @typedef {object} Election
 * @property {string} service
 * @property {number} term
 * @property {string} leader
 * @property {number} at_ms
 * @property {number} took_us
 * @property {Point[]} points
 *
 * @typedef {{lane: string, at_us: number, text: string, kind?: string}} Point Something that happened on a host.
 *
 * @typedef {object} Queue
 * @property {string} service
 * @property {string|null} problem Why it does not say how it is.
 * @property {Record<string, number>} counts How many entries stand where.
 * @property {Entry[]} entries The first of them.
 * @property {number[]} depth_history One a second, the newest last.
 *
 * @typedef {object} Entry
 * @property {string} id
 * @property {string} text
 * @property {"ready"|"leased"|"delayed"|"dead"} state
 * @property {number} attempts
 * @property {number} came_ms
 * @property {string|null} worker
 * @property {number|null} until_ms End of the lease, or the next attempt.
 * @property {string|null} reason Why the last attempt failed.
 *
 * @typedef {object} Line A line of the log.
 * @property {number} number
 * @property {number} at_ms
 * @property {"trace"|"debug"|"info"|"warn"|"error"} level
 * @property {string} host
 * @property {string} service
 * @property {string} text
 *
 * @typedef {{value?: any, error?: string}} Answer What the host said last, and why it did not say more.
 *
 * @typedef {(path: string, fresh_ms: number) => Answer} Read What the host answers to a question. It is asked again if that is older.
 *
 * @typedef {object} Step One call of a way.
 * @property {string} trace
 * @property {string} span
 * @property {number} depth How many calls it is below one that nothing caused.
 * @property {string} service
 * @property {string} function
 * @property {string} caller
 * @property {string} host Where it was carried out.
 * @property {number|null} version
 * @property {number} start_us After the first call.
 * @property {number} took_us Until its caller had the answer.
 * @property {number} waited_us Before it had its turn.
 * @property {number} attempts How often it was sent to another host.
 * @property {boolean} is_later Whether it began when its caller had answered.
 * @property {{start_us: number, took_us: number}|null} served When the other host had it.
 * @property {string|null} error
 *
 * @typedef {object} Changes
 * @property {boolean} is_kept Whether the cluster keeps its own file.
 * @property {string|null} problem
 * @property {Revision[]} revisions The newest first.
 * @property {{host: string, revision: number, outcome: string, reason: string|null}[]} standings How far hosts are.
 * @property {Trial[]} trials
 *
 * @typedef {object} Revision
 * @property {number} revision
 * @property {number} at_ms
 * @property {string} by
 * @property {string} summary
 * @property {"active"|"past"} state
 * @property {boolean} has_config Whether its file is kept, so that there is a way back.
 *
 * @typedef {object} Trial A version that gets a share of the calls, beside the one that it may replace.
 * @property {string} service
 * @property {number} since_ms
 * @property {number} percent
 * @property {number[]} then The next shares.
 * @property {number|null} step_ends_ms
 * @property {Side} now
 * @property {Side} next
 *
 * @typedef {{ordinal: number, digest: string, calls: number, failed: number, p50_us: number, p99_us: number}} Side
 */

export {};
