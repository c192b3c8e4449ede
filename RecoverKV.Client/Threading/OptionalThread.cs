namespace RecoverKV.Client.Threading;

/// <summary>Starts a thread that its caller can do without.</summary>
internal static class OptionalThread
{
    /// <summary>Whether the current thread is in <see cref="TryStart"/>. An <see cref="OutOfMemoryException"/> then
    /// means that the process is out of threads or file descriptors, and does no harm.</summary>
    [field: ThreadStatic]
    public static bool IsStarting { get; private set; }

    /// <summary>Returns false if the system refuses the thread. It does not get the caller's execution
    /// context.</summary>
    public static bool TryStart(Thread thread)
    {
        IsStarting = true;
        try
        {
            thread.UnsafeStart();
            return true;
        }
        catch (Exception e) when (e is OutOfMemoryException or ThreadStartException)
        {
            return false;
        }
        finally
        {
            IsStarting = false;
        }
    }
}
