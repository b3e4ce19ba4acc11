// Types of the data that a host sends. Times are milliseconds since the Unix epoch. Field names end
// in their unit.

/**
 * @typedef {object} State The data that the page displays.
 * @property {"loading"|"live"|"lost"|"refused"} connection
 * @property {{code: string, message: string, token_file?: string}|null} refusal Why the host rejected the request.
 * @property {number} now The current time on the host's clock.
 * @property {number} [ahead_ms] How far the host's clock is ahead of the browser's.
 * @property {number} heard_ms When the host last sent an event.
 * @property {string} cluster
 * @property {string} here The host that the page is connected to.
 * @property {boolean} faults Whether fault injection is enabled.
 * @property {Host[]} hosts
 * @property {Link[]} links
 * @property {Problem[]} problems
 * @property {Service[]} services
 * @property {string[]} databases
 * @property {Call[]} calls
 * @property {Group[]} groups
 * @property {Election[]} elections The latest election of each service.
 * @property {Queue|null} queue
 * @property {Changes|null} changes
 * @property {{at_ms: number, kind: string, text: string, href: string}[]} happenings Recent events, newest first.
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
 * @property {number} since_ms When it entered this state.
 * @property {string|null} reason Why it is down.
 * @property {number} cpu_percent
 * @property {number} memory_bytes
 * @property {number} calls_per_s
 *
 * @typedef {object} Service
 * @property {string} name
 * @property {string[]} hosts Where it should run.
 * @property {string[]} running Where it is running.
 * @property {{ordinal: number, digest: string}|null} version
 * @property {{ordinal: number, digest: string, percent: number}|null} canary
 * @property {number} calls_per_s
 * @property {number} errors_percent Over the last ten seconds.
 * @property {number} p50_us
 * @property {number} p99_us
 * @property {number[]} p99_history_us One sample per second, newest last.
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
 * @typedef {object} Fault An injected fault.
 * @property {"cut"|"delay"|"drop"} kind
 * @property {number} amount The delay in milliseconds, or the percentage of messages dropped.
 * @property {number|null} until_ms
 *
 * @typedef {object} Replica
 * @property {string} host
 * @property {"leader"|"follower"|"candidate"|"learner"|"removed"|"absent"} role
 * @property {number} log The index of the last log entry.
 * @property {number} applied The index of the last applied entry.
 * @property {object} [fetching] The progress of a snapshot transfer.
 *
 * @typedef {object} Group The replicas of one service.
 * @property {string} service
 * @property {number} term
 * @property {string|null} leader
 * @property {number} writes_per_s
 * @property {Replica[]} replicas
 * @property {{term: number, leader: string, from_ms: number, to_ms: number|null}[]} [reigns] The leader history.
 *
 * @typedef {object} Election
 * @property {string} service
 * @property {number} term
 * @property {string} leader
 * @property {number} at_ms
 * @property {number} took_us
 * @property {Point[]} points
 *
 * @typedef {{lane: string, at_us: number, text: string, kind?: string}} Point An event on a host.
 *
 * @typedef {object} Queue
 * @property {string} service
 * @property {string|null} problem Why the queue's status is unavailable.
 * @property {Record<string, number>} counts The number of entries in each state.
 * @property {Entry[]} entries The first entries.
 * @property {number[]} depth_history One sample per second, newest last.
 *
 * @typedef {object} Entry
 * @property {string} id
 * @property {string} text
 * @property {"ready"|"leased"|"delayed"|"dead"} state
 * @property {number} attempts
 * @property {number} came_ms
 * @property {string|null} worker
 * @property {number|null} until_ms When the lease expires or the next attempt is due.
 * @property {string|null} reason Why the last attempt failed.
 *
 * @typedef {object} Line A log line.
 * @property {number} number
 * @property {number} at_ms
 * @property {"trace"|"debug"|"info"|"warn"|"error"} level
 * @property {string} host
 * @property {string} service
 * @property {string} text
 *
 * @typedef {{value?: any, error?: string, code?: string}} Answer The last successful response, and the error of the latest request.
 *
 * @typedef {(path: string, fresh_ms: number, body?: object) => Answer} Read Returns the cached response, and refetches it if it is older than `fresh_ms`. A request with a body is a POST.
 *
 * @typedef {object} SlowStatement The slow runs of one SQL statement of one service.
 * @property {string} service
 * @property {string[]} hosts
 * @property {string} sql
 * @property {number} count
 * @property {number} longest_us
 * @property {number} last_us
 * @property {number} last_at_ms
 *
 * @typedef {object} Step One call in a trace.
 * @property {string} trace
 * @property {string} span
 * @property {number} depth The nesting depth below a root call.
 * @property {string} service
 * @property {string} function
 * @property {string} caller
 * @property {string} host The host that executed the call.
 * @property {number|null} version
 * @property {number} start_us Relative to the start of the first call.
 * @property {number} took_us The time until the caller had the result.
 * @property {number} waited_us The time spent queued.
 * @property {number} attempts How many times the call was sent to another host.
 * @property {boolean} is_later Whether the call started after its caller had returned.
 * @property {{start_us: number, took_us: number}|null} served The timing on the remote host.
 * @property {string|null} error
 *
 * @typedef {object} Changes
 * @property {boolean} is_kept Whether the cluster stores its cluster file.
 * @property {string|null} problem
 * @property {Revision[]} revisions Newest first.
 * @property {{host: string, revision: number, outcome: string, reason: string|null}[]} standings The rollout progress of each host.
 * @property {Trial[]} trials
 *
 * @typedef {object} Revision
 * @property {number} revision
 * @property {number} at_ms
 * @property {string} by
 * @property {string} summary
 * @property {"active"|"past"} state
 * @property {boolean} has_config Whether its cluster file is retained, which allows a rollback.
 *
 * @typedef {object} Trial A canary: a version that receives a share of the calls alongside the active version.
 * @property {string} service
 * @property {number} since_ms
 * @property {number} percent
 * @property {number[]} then The percentages of the remaining steps.
 * @property {number|null} step_ends_ms
 * @property {Side} now
 * @property {Side} next
 *
 * @typedef {{ordinal: number, digest: string, calls: number, failed: number, p50_us: number, p99_us: number}} Side
 */

export {};
