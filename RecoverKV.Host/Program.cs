using RecoverKV.Actors.Threading;
using RecoverKV.Host;
using RecoverKV.Host.Commands.Options;
using RecoverKV.Host.Native;
using RecoverKV.Server.Archive.Stores;

AppDomain.CurrentDomain.UnhandledException += UnhandledExceptionHandler.Handle;
SdkProfiles.IsOnlyUser = true;
NodeThreads.UseThreadPool();
// .NET aborts when it finds no file for the threads that watch over the pool: it has them before files can be used up.
ThreadPool.UnsafeQueueUserWorkItem(_ => { }, null);
try
{
    HomeArguments.ExpandVariables();
    MissingCode.Watch();
    OpenFileLimit.Raise();
    var terminal = Terminal.Standard();
    RawArguments.Check(args);
    return await Cli.RunAsync(args, terminal);
}
catch (Exception failure)
{
    return UnhandledExceptionHandler.End(failure);
}
