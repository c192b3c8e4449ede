using System.CommandLine;
using RecoverKV.Host.Commands.Changes;

namespace RecoverKV.Host.Commands;

/// <summary><c>cas KEY VALUE|-|--file FILE --uid N|--absent [--hex|--base64]</c></summary>
internal static class CasCommand
{
    public static Command Create(CommandContext context)
    {
        KeyArguments words = null!;
        var uid = Arguments.Uid("--uid", "Write only if the key's current uid is N (see `get --with-uid`).");
        var absent = Arguments.Flag("--absent", "Write only if the key does not exist.");
        var command = context.NewCommand(
            "cas", "Compare and set: write a key only if it has not changed", parsed =>
            {
                var expected = parsed.GetValue(absent) ? 0 : parsed.GetValue(uid);
                var (key, value) = (words.KeyOf(parsed), words.ValueOf(parsed, context.FreeInput));
                return async (client, cancellation) =>
                {
                    var result = await client.CompareAndSetAsync(
                        key, value, expected, returnPrevious: true, cancellation).OrHistoryAsync();
                    JsonOutput.Print(context.Terminal, parsed, result.Applied ? $"uid {result.Uid}" : null, json =>
                    {
                        json.WriteBoolean("succeeded", result.Applied);
                        if (result.Applied) json.WritePosition(result.Uid, result.Revision);
                        else if (result.PreviousOmitted) json.WriteBoolean("omitted", true);
                        else if (result.Previous is [{ } current, ..]) json.WriteNumber("currentUid", current.Uid);
                    });
                    if (result.Applied)
                    {
                        await UndoHint.PrintAsync(context, parsed, client, new KeyEdit(key).At(result.Revision));
                        return ExitCode.Done;
                    }

                    var now = result.PreviousOmitted ? "has a different uid"
                        : result.Previous is [{ } version, ..] ? $"has uid {version.Uid}" : "is absent";
                    context.Terminal.Error.WriteLine($"recoverkv: condition failed: the key {now}");
                    return ExitCode.Negative;
                };
            });
        words = KeyArguments.KeyAndValue(command);
        command.With(uid, absent, JsonOutput.NewOption());
        command.Validators.Add(result =>
        {
            if (result.GetResult(uid) is null == result.GetResult(absent) is null)
                result.AddError("cas: specify exactly one of --uid N and --absent");
        });
        return command;
    }
}
