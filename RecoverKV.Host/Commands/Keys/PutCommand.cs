namespace RecoverKV.Host.Commands;

/// <summary><c>put KEY VALUE|-|--file FILE [--lease ID|--ttl DURATION|--keep-lease] [--hex|--base64]</c></summary>
internal static class PutCommand
{
    public static Command Create(CommandContext context)
    {
        KeyArguments words = null!;
        KeyLifeOptions life = null!;
        var command = context.NewCommand("put", "Set the value of a key", parsed =>
        {
            var key = words.KeyOf(parsed);
            var value = words.ValueOf(parsed, context.FreeInput);
            var options = life.Read(parsed);
            return async (client, cancellation) =>
            {
                var result = options is null
                    ? await client.PutAsync(key, value, returnPrevious: true, cancellation)
                    : await client.PutAsync(key, value, options with { ReturnPrevious = true }, cancellation);
                var form = words.FormOf(parsed);
                if (JsonOutput.IsRequested(parsed)) VersionOutput.WriteWrittenJson(context.Terminal, result, form);
                else VersionOutput.WriteWritten(context.Terminal, result, form);
                return ExitCode.Done;
            };
        });
        words = KeyArguments.KeyAndValue(command);
        life = new KeyLifeOptions(command);
        command.Add(JsonOutput.NewOption());
        return command;
    }
}
