using System.CommandLine;
using System.CommandLine.Completions;

namespace RecoverKV.Host.Help;

/// <summary><c>completion bash|zsh</c>. The script contains the whole command tree, so completing a word does not
/// start the program.</summary>
internal static class CompletionCommand
{
    private const string Bash =
        """
        _recoverkv() {
          local current=${COMP_WORDS[COMP_CWORD]} candidates
          local -a before=("${COMP_WORDS[@]:1:COMP_CWORD-1}")
          # Bash splits --option=value into three words.
          [[ $current == = ]] && current=
          _recoverkv_candidates "$current" "${before[@]}"
          COMPREPLY=($(compgen -W "$candidates" -- "$current"))
        }
        complete -o default -F _recoverkv recoverkv
        """;

    private const string Zsh =
        """
        _recoverkv() {
          local candidates
          local -a before
          before=("${(@)words[2,CURRENT-1]}")
          compset -P '--[^=]#=' && before+=("${IPREFIX%=}")
          _recoverkv_candidates "$PREFIX" "${before[@]}"
          compadd -- ${=candidates} || _files
        }
        # The file is either autoloaded from $fpath, or sourced.
        if [[ $funcstack[1] == _recoverkv ]]; then _recoverkv "$@"; else compdef _recoverkv recoverkv; fi
        """;

    public static Command Create(Terminal terminal)
    {
        var shell = new Argument<string>("SHELL") { Description = "bash or zsh." };
        shell.AcceptOnlyFromAmong("bash", "zsh");
        var command = new Command("completion", "Print a tab completion script for bash or zsh") { shell };
        command.SetAction(parsed =>
        {
            var candidates = CandidatesFunction(parsed.RootCommandResult.Command);
            var script = parsed.GetValue(shell) == "bash"
                ? $"{candidates}\n\n{Bash}\n"
                : $"#compdef recoverkv\n\n{candidates}\n\n{Zsh}\n";
            terminal.Out.Write(script.ReplaceLineEndings("\n"));
        });
        return command;
    }

    /// <summary>The part of the script that is the same in both shells.</summary>
    private static string CandidatesFunction(Command root)
    {
        var commands = Walk("", root).ToList();
        return $$"""
            # Sets $candidates for the word $1. The other arguments are the words before it.
            _recoverkv_candidates() {
              local current=$1 at= previous= word arguments= options=
              shift
              candidates=
              for word in "$@"; do
                case $word in
                  --) return ;;
                  =) continue ;;
                esac
                previous=$word
                case $at/$word in
                  /help) ;;
                  {{string.Join('|', commands.Skip(1).Select(c => c.Path))}}) at=$at/$word ;;
                esac
              done
              case $at in
                {{string.Join("\n    ", commands.Select(c => WordCase(c.Path, c.Command)))}}
              esac
              case $current in
                -*) candidates=$options; return ;;
              esac
              case $at:$previous in
                {{string.Join('|', CommandTree.ConnectionOptions.Select(name => $"*:{name}"))}}) ;;
                {{string.Join("\n    ", commands.SelectMany(c => ValueCases(c.Path, c.Command)))}}
                :help) candidates="$arguments {{string.Join(' ', GeneralTopics.Names)}}" ;;
                *) candidates=$arguments ;;
              esac
            }
            """;
    }

    /// <summary>All commands with paths such as "/lease/grant", once per alias.</summary>
    private static IEnumerable<(string Path, Command Command)> Walk(string path, Command command) =>
        CommandTree.CommandNames(command).SelectMany(name => Walk($"{path}/{name}", CommandTree.Find(command, name)))
            .Prepend((path, command));

    /// <summary>After an option that takes a value, only its choices are offered.</summary>
    private static IEnumerable<string> ValueCases(string path, Command command) => command.Options
        .Where(o => o.ValueType != typeof(bool) && !CommandTree.ConnectionOptions.Contains(o.Name))
        .GroupBy(ChoicesOf)
        .Select(same => string.Join('|', same.SelectMany(CommandTree.NamesOf).Select(name => $"{path}:{name}"))
            + $") candidates='{same.Key}' ;;");

    private static string WordCase(string path, Command command)
    {
        var arguments = command.Subcommands.Where(c => !c.Hidden).Select(c => c.Name)
            .Concat(command.Arguments.Select(ChoicesOf));
        var options = command.Options.Where(o => !o.Hidden).SelectMany(CommandTree.ShownNamesOf).Union(["--help"]);
        if (command is RootCommand) options = options.Concat(CommandTree.ConnectionOptions).Except(["--endpoints"]);
        return $"'{path}') arguments='{string.Join(' ', arguments).Trim()}' options='{string.Join(' ', options)}' ;;";
    }

    private static string ChoicesOf(Symbol symbol) =>
        string.Join(' ', symbol.GetCompletions(CompletionContext.Empty).Select(item => item.Label));
}
