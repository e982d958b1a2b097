ring_sources += files(
  'agreement.cc',
  'change_control.cc',
  'change_leader.cc',
  'change_text.cc',
  'handoff.cc',
  'layout.cc',
  'member_edit.cc',
  'own_progress.cc',
  'petitions.cc',
  'phases.cc',
  'plan.cc',
)
