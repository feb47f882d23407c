# RuboCop 1.39 of Debian 12 knows Ruby up to 3.2.
AllCops:
  TargetRubyVersion: 3.2
  NewCops: disable
  SuggestExtensions: false

# A comment such as `#: (String) -> void` is a type in the syntax of RBS.
Layout/LeadingCommentSpace:
  Enabled: false
Style/AccessorGrouping:
  Enabled: false

Layout/LineLength:
  Max: 140
Metrics:
  Enabled: false
