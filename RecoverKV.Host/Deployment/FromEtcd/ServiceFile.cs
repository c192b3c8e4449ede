using System.Text.RegularExpressions;

namespace RecoverKV.Host.Deployment.FromEtcd;

/// <summary>Reads a systemd unit with its drop-ins, an environment file, all of them joined, or a script.</summary>
internal sealed partial class ServiceFile
{
    private readonly Dictionary<string, List<string>> _directives =
        new() { ["Environment"] = [], ["EnvironmentFile"] = [], ["UnsetEnvironment"] = [], ["ExecStart"] = [] };

    private readonly Dictionary<string, string> _variables = [];
    private readonly bool _hasEnvironmentFile;
    private readonly string _scriptArguments = "";

    /// <exception cref="FormatException">A quote is not closed.</exception>
    public ServiceFile(string text)
    {
        var (section, endsWithExample) = ("", false);
        foreach (Match entry in Entry.Matches(text.ReplaceLineEndings("\n")))
        {
            var (line, value) = (entry.Value.Trim(), entry.Groups["value"].Value);
            if (line is ['#' or ';', ..])
            {
                // A package's environment file may have nothing but comments.
                endsWithExample |= Example.IsMatch(line) && section != "[Service]";
            }
            else if (line is ['[', .., ']'])
            {
                _hasEnvironmentFile |= endsWithExample && section == "";
                (section, endsWithExample) = (line, false);
            }
            else if (entry.Groups["directive"].Value is not "" and var directive)
            {
                value = Continuation.Replace(value, " ").Trim();
                if (section is not ("" or "[Service]") || !_directives.TryGetValue(directive, out var list)) continue;
                if (value == "") list.Clear();
                else list.AddRange(directive == "EnvironmentFile" ? [value] : Words(value));
            }
            else if (entry.Groups["variable"].Value is not "" and var variable)
            {
                _hasEnvironmentFile = true;
                _variables[variable] = value is ['"' or '\'', ..] || entry.Groups["export"].Success
                    ? string.Join(' ', ShellWords.Lines(value).SelectMany(words => words))
                    : Unquoted.Replace(value, "$1").Trim();
            }
            else if (entry.Groups["script"].Success)
            {
                _scriptArguments = value;
            }
        }

        _hasEnvironmentFile |= endsWithExample;
    }

    /// <exception cref="FormatException">Some settings are in another file.</exception>
    public void AddTo(EtcdFlags flags)
    {
        var (files, command) = (_directives["EnvironmentFile"], _directives["ExecStart"]);
        var names = string.Join(", ", files.Select(file => file.TrimStart('-')));
        if (files is not [] && !_hasEnvironmentFile)
            throw new FormatException(
                $"the unit also reads {names}; join the files with cat, or remove that line from a copy if the file "
                + "sets nothing");
        if (files.Count > 1) flags.Warnings.Add($"the unit reads {names}; what is not joined to it is lost");
        // An environment file overrides the unit, and a later line an earlier one.
        foreach (var word in Enumerable.Reverse(_directives["Environment"]))
            if (word.Split('=', 2) is [var name, var value]) _variables.TryAdd(name, value);
        foreach (var (name, value) in _variables.ToList())
        {
            if (_directives["UnsetEnvironment"].Intersect([name, $"{name}={value}"]).Any()) _variables.Remove(name);
            else flags.SetVariable(name, value);
        }

        flags.IsOfEtcd = _variables.ContainsKey("ETCD_NAME") || _variables.ContainsKey("ETCD_DATA_DIR");
        var expand = EtcdFile.Expander(Variable, _variables);
        var isComplete = command is [] || files.Count == 1;
        // $NAME gives any number of arguments, and ${NAME} stays within one.
        List<string> arguments =
        [
            .. (command is [] ? ["$DAEMON_ARGS", "$ETCD_OPTS", "$ETCD_OPTIONS"] : command).SelectMany(word =>
                word is not ['$', not ('{' or '('), ..] ? [expand(word)]
                : isComplete && expand(word) == word ? []
                : Words(command is [] ? expand(expand(word)) : expand(word))),
        ];
        if (command is []) flags.SetArguments(arguments);
        else flags.SetCommand(arguments);
        AddScript(expand(expand(_scriptArguments)), flags);
    }

    // What only the running script knows is an error if the node needs it.
    private static void AddScript(string text, EtcdFlags flags)
    {
        List<string> arguments = [];
        foreach (var word in ShellWords.Lines(text).SelectMany(line => line).TakeWhile(one => !Operator.IsMatch(one)))
        {
            if (word is not ['$', ..]) arguments.Add(word);
            else if (word != "$@" && arguments is [.., ['-', ..] flag] && !flag.Contains('='))
                arguments[^1] = $"{flag}={word}";
            else if (flags.Peek("listen-client-urls") == "") arguments.Add(word);
            else flags.Warnings.Add($"any flags in {word} are lost");
        }

        // The name can also come from initial-cluster.
        flags.SetArguments(arguments.FindAll(word => !word.StartsWith("--name=$", StringComparison.Ordinal)));
    }

    // Unlike a shell, systemd has no comments within a line, and has the escapes of C.
    private static List<string> Words(string text) =>
    [
        .. Word.Matches(text).Select(word => word.Groups["open"].Success
            ? throw new FormatException($"a {word.Value} is not closed")
            : Escape.Replace(string.Concat(word.Groups["part"].Captures), escape => escape.Value[1..] switch
            {
                "s" => " ",
                "n" or "t" or { Length: 3 } => Regex.Unescape(escape.Value),
                var other => other,
            })),
    ];

    [GeneratedRegex("""
        (?mx) ^[ \t]* (?:
          (?<directive>[A-Z]+[a-z][A-Za-z0-9]*) [ \t]*= (?<value>(?:\\[ \t]*\n(?:[ \t]*[\#;].*\n)*|\\.|.)*)
        | (?<export>export[ \t]+)? (?<variable>\w+) [ \t]*=[ \t]*
          (?<value>(?:"(?:[^"\\]|\\[\s\S])*"|'[^']*')* (?:\\[\s\S]|.)*)
        | (?<script>(?:(?:exec|nohup)[ \t]+)? (?:[^\s\#;]*/)? etcd) [ \t]+ (?<value>(?:\\\n|.)*)
        | .+)
        """)]
    private static partial Regex Entry { get; }

    [GeneratedRegex(@"\\[ \t]*\n([ \t]*[#;].*\n)*")]
    private static partial Regex Continuation { get; }

    // Init scripts read the same file with a shell, so a comment may follow a value.
    [GeneratedRegex(@"\\\n|\\(.)|[ \t]#.*")]
    private static partial Regex Unquoted { get; }

    [GeneratedRegex(
        """(?:"(?<part>(?:[^"\\]|\\.)*)"|'(?<part>(?:[^'\\]|\\.)*)'|(?<part>[^\s"'\\]+|\\.))+|(?<open>["'])""")]
    private static partial Regex Word { get; }

    [GeneratedRegex(@"\\(x[0-9a-fA-F]{2}|[0-3][0-7]{2}|.)|%%")]
    private static partial Regex Escape { get; }

    [GeneratedRegex(@"\$(?<name>\w+)|\$\{(?<name>\w+)\}")]
    private static partial Regex Variable { get; }

    [GeneratedRegex(@"[# ]ETCD_\w+=")]
    private static partial Regex Example { get; }

    [GeneratedRegex("^[0-9]?[<>|&;]")]
    private static partial Regex Operator { get; }
}
