/* SPDX-License-Identifier: Apache-2.0
 *
 * The agreement on one epoch, as in ring/change/agreement.cc, with the electorates of phases.cc and
 * the leader of member_watch.h. scripts/models checks it.
 *
 * Three nodes vote. Any that runs commands may take itself for the leader at any time. There are
 * three rounds, whose number is their ballot, and they begin in any order. A restart forgets all but
 * the stored document. Questions are delayed, repeated or lost, and outlive their round.
 *
 *   by default   nodes 0 and 1 run commands, and 2 is a future holder, without which an abort does
 *   REMOVALS     all three run commands, and a round may do without the one that it removes. Either
 *                none restarts, or one does, however often, and all removals name the same node
 *   ALL_FORGET   beside REMOVALS: all may restart. The invariant does not hold then: see
 *                docs/internals/membership.md
 *
 * Planted mistakes: CHOOSES_WHEN_OUTBID, TELLS_BEFORE_STORING, FUTURE_HOLDER_LEADS, MAJORITY_SUFFICES
 * and, beside REMOVALS, IGNORES_ACCEPTED and ACCEPTS_ANY_BALLOT.
 */
#define VOTERS 3
#define ROUNDS 3
#define NOBODY 7
#define BIT(n) (1 << (n))
#define ALL (BIT(VOTERS) - 1)
#if defined(REMOVALS) || defined(FUTURE_HOLDER_LEADS)
#define LEADS(n) true
#else
#define LEADS(n) ((n) != 2)
#endif
#ifdef MAJORITY_SUFFICES
#define ENOUGH (answers[self] == 3 || answers[self] >= 5)
#else
#define ENOUGH (answers[self] == voters)
#endif

/* A document is known by the round that made it; 0 is none. */
byte promised[VOTERS], accepted[VOTERS], document[VOTERS];
/* The node's own round: its ballot, who has answered, and the ballot of what it has adopted. */
byte running[VOTERS], answers[VOTERS], adoption[VOTERS];
byte stored[VOTERS];
byte removes[ROUNDS + 1] = NOBODY;
byte restarted, named;  /* Sets of nodes: see REMOVALS. */
#define IS_SINGLE(set) (((set) & ((set) - 1)) == 0)
#define REMOVES(n, gone) n != gone && (restarted == 0 || IS_SINGLE(named | BIT(gone))) -> \
                         removes[ballot] = gone; named = named | BIT(gone); voters = ALL - BIT(gone)

#define DROPS(n, a, b) (removes[stored[n]] == (a) || removes[stored[n]] == (b))
#define AGREE(a, b) (stored[a] == 0 || stored[b] == 0 || stored[a] == stored[b] || \
                     DROPS(a, a, b) || DROPS(b, a, b))

inline give_up(n) { running[n] = 0; answers[n] = 0; adoption[n] = 0 }
inline forget(n) { promised[n] = 0; accepted[n] = 0; document[n] = 0; give_up(n) }

inline install(n, chosen) {
  stored[n] = chosen;
  forget(n);
  assert(AGREE(n, 0) && AGREE(n, 1) && AGREE(n, 2))
}

#define IS_ALIVE (running[self] == ballot)
#define IS_ASKED(n) ((voters & BIT(n)) && stored[n] == 0)
#ifdef ACCEPTS_ANY_BALLOT
#define ACCEPTS(n) true
#else
#define ACCEPTS(n) (promised[n] == ballot)
#endif

#ifdef CHOOSES_WHEN_OUTBID
#define CHOOSES (IS_ALIVE && is_accepting && ENOUGH)
#else
#define CHOOSES (IS_ALIVE && is_accepting && ENOUGH && promised[self] == ballot)
#endif

inline promise(n) {
  promised[n] = ballot;
  if
  :: IS_ALIVE && !is_accepting && !(answers[self] & BIT(n)) ->
    answers[self] = answers[self] | BIT(n);
#ifndef IGNORES_ACCEPTED
    if :: accepted[n] > adoption[self] -> adoption[self] = accepted[n]; value = document[n] :: else fi
#endif
  :: else
  fi
}

inline accept_at(n) {
  accepted[n] = ballot;
  document[n] = value;
  if :: IS_ALIVE -> answers[self] = answers[self] | BIT(n) :: else fi
}

inline begin_at(n) {
  self = n;
  give_up(n);
  running[n] = ballot;
  value = ballot;
  voters = ALL;
  if
  :: true
#ifdef REMOVALS
  :: REMOVES(n, 0)
  :: REMOVES(n, 1)
  :: REMOVES(n, 2)
#else
  :: n != 2 -> voters = ALL - BIT(2)
#endif
  fi;
  promise(n)
}

#define MAY_BEGIN(n) (LEADS(n) && stored[n] == 0 && promised[n] < ballot)
#define MAY_PROMISE(n) ((n) != self && IS_ASKED(n) && promised[n] < ballot)
#define MAY_ACCEPT(n) ((n) != self && IS_ASKED(n) && is_accepting && ACCEPTS(n))

proctype round(byte ballot) {
  byte self, voters, value;
  bool is_accepting;
  atomic {
    if
    :: MAY_BEGIN(0) -> begin_at(0)
    /* Nodes that are alike need not all be tried. */
    :: ballot >= 2 && MAY_BEGIN(1) -> begin_at(1)
#ifdef REMOVALS
    :: ballot >= 3 && MAY_BEGIN(2) -> begin_at(2)
#else
    :: MAY_BEGIN(2) -> begin_at(2)
#endif
    fi
  }
  do
  :: d_step { MAY_PROMISE(0) -> promise(0) }
  :: d_step { MAY_PROMISE(1) -> promise(1) }
  :: d_step { MAY_PROMISE(2) -> promise(2) }
  :: d_step {
      IS_ALIVE && !is_accepting && ENOUGH ->
      is_accepting = true; answers[self] = 0; adoption[self] = 0;
      if :: ACCEPTS(self) -> accept_at(self) :: else -> give_up(self) fi
    }
  :: d_step { MAY_ACCEPT(0) -> accept_at(0) }
  :: d_step { MAY_ACCEPT(1) -> accept_at(1) }
  :: d_step { MAY_ACCEPT(2) -> accept_at(2) }
  :: d_step { CHOOSES -> install(self, value) }
#ifdef TELLS_BEFORE_STORING
  :: d_step { CHOOSES && stored[2] == 0 -> install(2, value) }
#endif
  od
}

#define LEARNS(n, from) d_step { stored[n] == 0 && stored[from] != 0 -> install(n, stored[from]) }
#if defined(REMOVALS) && !defined(ALL_FORGET)
#define RESTARTS(n) d_step { IS_SINGLE(restarted | BIT(n)) && IS_SINGLE(named) -> \
                             restarted = BIT(n); forget(n) }
#else
#define RESTARTS(n) d_step { forget(n) }
#endif

init {
  atomic { run round(1); run round(2); run round(3) }
  do
  :: RESTARTS(0) :: RESTARTS(1) :: RESTARTS(2)
  :: LEARNS(0, 1) :: LEARNS(0, 2) :: LEARNS(1, 0) :: LEARNS(1, 2) :: LEARNS(2, 0) :: LEARNS(2, 1)
  od
}
