/* SPDX-License-Identifier: Apache-2.0
 *
 * The phases of a change (ring/change/phases.cc), for one key. scripts/models checks it.
 *
 * The key is set and later deleted, each by a quorum write at any node that runs it, at any time.
 * Nodes install and drain each epoch at their own pace, streams lag, any holder may pull from any
 * other, and tombstones are purged as early as the frontier allows. The change may be aborted once,
 * in any phase that allows it, and then begins again. Reads are not steps: after each step, every
 * quorum of every epoch in which a request may still run is examined. No node crashes.
 *
 *   by default   the key moves from node 0 to node 1 of its rack; 2 and 3 are two other racks,
 *                of which 3 has no clients
 *   JOIN         two racks join one
 *   LEAVE        two of three racks leave
 *
 * Planted mistakes: SKIPS_JOINT, NO_BARRIER, VOTES_UNDRAINED, PULLS_EARLY, NO_HANDOFF, HORIZON_MOVES,
 * NO_CLEANUP, ABORTS_AT_ONCE, KEEPS_BACKLOG.
 */
#define BIT(n) (1 << (n))
#define IN(n, set) (((set) >> (n)) & 1)
#define COUNT(set) (IN(0, set) + IN(1, set) + IN(2, set) + IN(3, set))
#define MAJORITY(set, all) (2 * COUNT((set) & (all)) > COUNT(all))
#if defined(JOIN)
#define NODES 3
#define OLD 1
#define NEW 7
#elif defined(LEAVE)
#define NODES 3
#define OLD 7
#define NEW 1
#else
#define MOVE
#define NODES 4
#define OLD 13
#define NEW 14
#endif
#define BOTH (OLD | NEW)
#define FUTURE (NEW & ~OLD)

/* An epoch is a step on this path. An abort skips to ABORTING or to AGAIN. */
#define STABLE 0
#define PREPARE 1
#define COPY 2
#define JOINT 3
#define ABORTING 4
#define AGAIN 5
#define SWITCH 9
#define DONE 10
#define PHASE(e) ((e) == ABORTING -> COPY : ((e) >= AGAIN && (e) < SWITCH -> (e) - AGAIN : (e)))
#define OWNERS(e) ((e) >= SWITCH -> NEW : OLD)
#define HOLDERS(e) ((e) == DONE -> NEW : (PHASE(e) >= COPY -> BOTH : OLD))
#define COMPLETE(e) ((e) == DONE -> NEW : (PHASE(e) >= JOINT -> BOTH : OLD))
#define COUNTED(e) (PHASE(e) == JOINT -> BOTH : OWNERS(e))
#ifdef MOVE
/* The rack of 0 and 1 counts only if both do. */
#define JOINT_QUORUM(set) (((set) & 3) == 3 && ((set) & 12) != 0 || ((set) & 12) == 12)
#else
#define JOINT_QUORUM(set) (MAJORITY(set, OLD) && MAJORITY(set, NEW))
#endif
#define QUORUM(set, e) (PHASE(e) == JOINT -> JOINT_QUORUM(set) : MAJORITY(set, OWNERS(e)))

#define NOTHING 0
#define SET 1
#define DEL 2

byte epoch;           /* The last one chosen. */
byte at[NODES];       /* Installed. */
byte drained[NODES];  /* Requests of the epochs from this one to at[] may run. */
byte has[NODES];
byte purged;          /* Nodes that have dropped the tombstone. */
byte pulled[NODES];   /* RangeFill: the old holders that a future one has pulled from. */
byte skipped;         /* Nodes whose backlog was dropped. They get no marks in their epoch. */
bool has_handoff;
/* By SET and DEL. */
byte written, origin[3], made_in[3], queued[3], acks[3];
bool is_running[3];

hidden byte i, n, e, set, with_value, with_tombstone;

#define HOLDS(n) IN(n, HOLDERS(at[n]))
#if defined(MOVE) && !defined(NO_HANDOFF)
#define RUNS(n) (IN(n, OWNERS(at[n])) && ((n) != 1 || has_handoff || at[n] == DONE))
#else
#define RUNS(n) IN(n, OWNERS(at[n]))
#endif
/* Marks come only from sharers, so nothing is known of what others still have queued. */
#define AWAITS(n, w) (IN(n, queued[w]) && HOLDS(n) && IN(origin[w], HOLDERS(at[n])))

inline merge(to, what) {
  assert(!(what == SET && IN(to, purged) && has[to] != DEL));  /* Nothing deleted returns. */
  if :: what > has[to] -> has[to] = what :: else fi
}

inline examine() {
  with_value = 0; with_tombstone = 0;
  for (n : 0 .. NODES - 1) {
    with_value = with_value | (has[n] == SET -> BIT(n) : 0);
    with_tombstone = with_tombstone | (has[n] == DEL -> BIT(n) : 0)
  }
  /* A read that misses the last write asks only nodes of this set. */
  set = (written == SET -> ~with_value : ~with_tombstone) & BOTH;
  for (n : 0 .. NODES - 1) {
    for (i : 0 .. 1) {
      e = (i -> at[n] : drained[n]);
      if
      :: IN(n, OWNERS(e)) ->
        assert(written == NOTHING || is_running[written] || !QUORUM(set, e) ||
               written == DEL && (with_value & COUNTED(e)) == 0);
        /* No request counts on a node that has given the key up. */
        assert((COUNTED(e) & ~HOLDERS(epoch)) == 0)
      :: else
      fi
    }
  }
#ifdef MOVE
  assert(!(RUNS(1) && drained[0] < SWITCH));  /* One node of the rack runs the key. */
#endif
  for (i : SET .. DEL) {
    if
    :: is_running[i] && QUORUM(acks[i], made_in[i]) -> is_running[i] = false; acks[i] = 0
    :: else
    fi;
    if
    :: !is_running[i] && queued[i] == 0 -> origin[i] = 0; made_in[i] = (i == DEL -> made_in[i] : 0)
    :: else
    fi
  }
}

#define MAY_WRITE(n) ((n) != 3 && RUNS(n) && written < DEL && has[n] == written)
inline write(by) {
  written++;
  has[by] = written;
  origin[written] = by;
  made_in[written] = at[by];
  queued[written] = HOLDERS(at[by]) & ~BIT(by);
  acks[written] = BIT(by);
  is_running[written] = true
}

/* The epoch is announced first, and a stream keeps its order. */
#define MAY_DELIVER(n, w) (IN(n, queued[w]) && at[n] >= made_in[w] && \
                           !(w == DEL && IN(n, queued[SET]) && origin[SET] == origin[DEL]))
inline deliver(to, w) {
  queued[w] = queued[w] & ~BIT(to);
  if :: is_running[w] -> acks[w] = acks[w] | BIT(to) :: else fi;
  if :: HOLDS(to) -> merge(to, w) :: else fi
}

inline install(node) {
  at[node] = epoch;
  if :: PHASE(epoch) != COPY -> pulled[node] = 0 :: else fi;
  if :: node == 3 || !IN(node, OLD | OWNERS(epoch)) -> drained[node] = epoch :: else fi;
#ifndef KEEPS_BACKLOG
  for (i : SET .. DEL) {
    if
    :: origin[i] == node ->
      skipped = skipped | queued[i] & ~HOLDERS(epoch);
      queued[i] = queued[i] & HOLDERS(epoch)
    :: else
    fi
  }
  for (n : 0 .. NODES - 1) {
    if :: at[n] == epoch -> skipped = skipped & ~BIT(n) :: else fi
  }
#endif
}

#define RUNS_OLDER(n, w) (is_running[w] && origin[w] == (n) && made_in[w] < at[n])
#define MAY_DRAIN(n) (drained[n] != at[n] && !RUNS_OLDER(n, SET) && !RUNS_OLDER(n, DEL))
#define IS_DRAINED(n) (drained[n] == epoch)

#ifdef PULLS_EARLY
#define STREAMS(from) true
#else
#define STREAMS(from) IS_DRAINED(from)
#endif
#define FILLS(n, from) (IN(n, FUTURE) && PHASE(at[n]) == COPY && at[n] == epoch && \
                        epoch != ABORTING && STREAMS(from) && !IN(from, pulled[n]))
#define MAY_PULL(n, from) ((n) != (from) && HOLDS(n) && IN(from, COMPLETE(at[n])) && HOLDS(from) && \
                           (has[from] > has[n] || FILLS(n, from)))
inline pull(to, from) {
  merge(to, has[from]);
  if :: FILLS(to, from) -> pulled[to] = pulled[to] | BIT(from) :: else fi
}

#ifdef HORIZON_MOVES
#define STANDS_STILL(n) false
#else
#define STANDS_STILL(n) (PHASE(at[n]) == PREPARE || PHASE(at[n]) == COPY)
#endif
/* A mark behind the deletion has reached the node, and so has the announcement before it. */
#define PUBLISHES(m) (!AWAITS(m, SET) && !AWAITS(m, DEL) && at[m] >= made_in[DEL] && !IN(m, skipped))
#define PASSES(n, m) ((m) >= NODES || !IN(m, HOLDERS(at[n])) || PUBLISHES((m) % NODES))
#define MAY_PURGE(n) (has[n] == DEL && HOLDS(n) && !STANDS_STILL(n) && \
                      PASSES(n, 0) && PASSES(n, 1) && PASSES(n, 2) && PASSES(n, 3))

#define HAS_FOREIGN(n) (!HOLDS(n) && (has[n] != NOTHING || IN(n, purged)))

#ifdef VOTES_UNDRAINED
#define PROMISES(n) (at[n] == epoch)
#else
#define PROMISES(n) IS_DRAINED(n)
#endif
#ifdef NO_CLEANUP
#define IS_CLEAN(n) true
#else
#define IS_CLEAN(n) !HAS_FOREIGN(n)
#endif
#ifdef NO_BARRIER
#define LACKS(n, w) false
#else
/* The weakest barrier: only the writes of earlier epochs are before it. */
#define LACKS(n, w) (AWAITS(n, w) && made_in[w] < epoch)
#endif
#define IS_READY(n) (PROMISES(n) && IS_CLEAN(n) && !LACKS(n, SET) && !LACKS(n, DEL) && \
                     (PHASE(epoch) != COPY || !IN(n, FUTURE) || pulled[n] == OLD))
#define OWNER_PROMISES(n) (!IN(n, OLD) || PROMISES(n))
#define OWNERS_PROMISE (OWNER_PROMISES(0) && OWNER_PROMISES(1) && OWNER_PROMISES(2) && \
                        OWNER_PROMISES(NODES - 1))
#define ALL_ARE_READY (IS_READY(0) && IS_READY(1) && IS_READY(2) && IS_READY(NODES - 1))
#define NEEDS_BARRIER (PHASE(epoch) != STABLE && epoch != ABORTING)
#ifdef SKIPS_JOINT
#define LAST_BEFORE_SWITCH COPY
#else
#define LAST_BEFORE_SWITCH JOINT
#endif
#ifdef ABORTS_AT_ONCE
#define ABORTED AGAIN
#else
#define ABORTED (epoch == JOINT -> ABORTING : AGAIN)
#endif

#define STEP(guard, action) :: d_step { guard -> action; examine(); skip }

proctype node(byte self) {
  do
  STEP(at[self] != epoch, install(self))
  STEP(MAY_DRAIN(self), drained[self] = at[self])
  STEP(MAY_WRITE(self), write(self))
  STEP(MAY_DELIVER(self, SET), deliver(self, SET))
  STEP(MAY_DELIVER(self, DEL), deliver(self, DEL))
  STEP(MAY_PULL(self, 0), pull(self, 0))
  STEP(MAY_PULL(self, 1), pull(self, 1))
  STEP(MAY_PULL(self, 2), pull(self, 2))
  STEP(NODES > 3 && MAY_PULL(self, NODES - 1), pull(self, NODES - 1))
  STEP(MAY_PURGE(self), has[self] = NOTHING; purged = purged | BIT(self))
  STEP(HAS_FOREIGN(self), has[self] = NOTHING; purged = purged & ~BIT(self))
  od
}

init {
  atomic { for (n : 0 .. NODES - 1) { run node(n) } }
  do
  STEP(epoch != DONE && (NEEDS_BARRIER -> ALL_ARE_READY : OWNERS_PROMISE),
       epoch = (PHASE(epoch) == LAST_BEFORE_SWITCH && epoch != ABORTING -> SWITCH : epoch + 1))
  STEP(epoch >= PREPARE && epoch <= JOINT && OWNERS_PROMISE, epoch = ABORTED)
#ifdef MOVE
  STEP(!has_handoff && at[1] == SWITCH && drained[0] >= SWITCH &&
       !(origin[SET] == 0 && IN(1, queued[SET])) && !(origin[DEL] == 0 && IN(1, queued[DEL])),
       has_handoff = true)
#endif
#ifdef NEVER_ENDS
  /* Must fail, or else the model would prove nothing about the later phases. */
  :: epoch == DONE && purged == NEW -> assert(false)
#endif
  od
}
