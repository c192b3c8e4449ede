using RecoverKV.Host.Commands;
using static RecoverKV.Host.Help.ShowHelpAction;

namespace RecoverKV.Host.Help;

/// <summary>The pages of <c>help TOPIC</c>, which concern all commands.</summary>
internal static class GeneralTopics
{
    private const int ExitCodeColumn = 5;

    public static List<(string Name, string Summary, Action<HelpWriter> Write)> All =>
    [
        ("options", "Connecting, TLS, logging in and other common options", WriteOptions),
        ("environment", "The RECOVERKV_* variables", WriteVariables),
        ("exit-codes", "What each exit code means", WriteExitCodes),
    ];

    public static List<string> Names => All.ConvertAll(topic => topic.Name);

    private static void WriteOptions(HelpWriter page)
    {
        page.Table("Connection options (before or after the command)", OptionColumn,
        [
            ("-c, --contact HOST[:PORT],...",
                $"The nodes to connect to. The default matches `up`: {Contacts.Default}."),
            ($"{Profile.Option} PATH", "Take the nodes and certificates from this profile, or from `none`."),
            ("--timeout DURATION", "The time limit for each request."),
            ($"{SpaceOption.Name} NAME", "Use this key space instead of the default space."),
            ("--zone NAME", "Prefer the nodes of this zone for reads and watches."),
            ("--cacert FILE", "Use TLS, with this CA certificate."),
            ("--cert FILE", "The client certificate."),
            ("--key FILE", "The client's private key."),
            ("--user NAME", "Log in as this user, with a password."),
            ("--password-file FILE|-", "Read the password from here, and not from a prompt."),
            (UserArguments.WithoutTls, UserArguments.WithoutTlsDescription),
        ]);
        page.Table("Other options", OptionColumn,
        [
            ("--json", "Print the result of a command as JSON."),
            ("--dry-run", "Show what a command would remove or move, and change nothing."),
            ("-h, --help", "Show help."),
            ("--version", "Show the version."),
        ]);
    }

    // docs/use/cli.md also lists the standard ones.
    private static void WriteVariables(HelpWriter page) => page.Table("Environment variables", OptionColumn,
    [
        ("RECOVERKV_PROFILE", "The default for --profile."),
        ("RECOVERKV_CONTACT", "The default for --contact."),
        ("RECOVERKV_SPACE", "The default for --space."),
        ("RECOVERKV_ARCHIVE_KEY_FILE", "The default for --key-file."),
        ("RECOVERKV_CACERT", "The default for --cacert."),
        ("RECOVERKV_CERT", "The default for --cert."),
        ("RECOVERKV_KEY", "The default for --key."),
        ("RECOVERKV_USER", "The default for --user."),
        ("RECOVERKV_PASSWORD", "The password of that user."),
        ("RECOVERKV_PASSWORD_FILE", "The default for --password-file."),
        ("RECOVERKV_NEW_PASSWORD", "The password that `user add`, `user passwd` and `auth reset-root` set."),
        ("RECOVERKV_ALLOW_PASSWORD_WITHOUT_TLS", "With 1, the same as --allow-password-without-tls."),
        ("RECOVERKV_SECRET", "For `node`: the secret with which nodes authenticate each other, if recoverkv.secret "
            + "is empty."),
    ]);

    private static void WriteExitCodes(HelpWriter page) => page.Table("Exit codes", ExitCodeColumn,
    [
        ($"{ExitCode.Done}", "Success."),
        ($"{ExitCode.Negative}", "The key, lease, user or role does not exist, or a condition or check failed."),
        ($"{ExitCode.Usage}", "Invalid arguments, input or configuration."),
        ($"{ExitCode.NotDone}", "Not applied: the request failed and had no effect, or the command could not finish."),
        ($"{ExitCode.Unknown}", "Outcome unknown: the write may or may not have been applied."),
        ($"{ExitCode.Denied}", "Access denied: the login failed, or the user lacks a permission."),
    ]);
}
