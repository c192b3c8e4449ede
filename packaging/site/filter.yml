# Leaves out what the compiler generates for records. DocFX itself leaves out all that is EditorBrowsable(Never).
apiRules:
  - exclude:
      type: Member
      uidRegex: \.(EqualityContract|Equals|GetHashCode|ToString|PrintMembers|Deconstruct|op_\w+|#ctor)\b
      hasAttribute:
        uid: System.Runtime.CompilerServices.CompilerGeneratedAttribute
